/* SPDX-License-Identifier: Apache-2.0
 * release.h - install from a release directory that deploy/release has made.
 *
 * The client knows only the directory's URL and public key. Each machine downloads its own package
 * and verifies it with that key, which reaches it over SSH. */
#ifndef SWARM_CLI_PROVISION_RELEASE_H
#define SWARM_CLI_PROVISION_RELEASE_H

#include "cli/provision/machine.h"

struct release { /* initialize with {0} */
    char *url;   /* without a trailing slash; NULL if no release is known */
    char *key;   /* the OpenPGP public key in base64 */
    bool named;  /* the user gave the URL or the key, so no other source may be used */
};

/**
 * release_init() - determine the release directory
 * @url:      copied; "" for the default
 * @key_file: the path of a binary or armored key; "" for the default
 *
 * The defaults are those that deploy/release wrote into this program, or else those that
 * deploy/install recorded on this computer. Call release_fini() also after a failure.
 *
 * Return: 0, also if no release is known; SW_E_INVALID; -errno.
 */
[[nodiscard]] int release_init(struct release *r, const char *url, const char *key_file,
                               struct sw_err *err);
void release_fini(struct release *r); /* usable with SW_CLEANUP() */

/** release_check() - let @m download and verify its package, without installing it.
 * @version: set to the package's version
 * Return: 0; SW_E_NOT_FOUND if @m cannot reach the directory; otherwise as machine_step(), which
 * includes a wrong signature or checksum. */
[[nodiscard]] int release_check(const struct release *r, struct machine *m, char version[FACT_MAX],
                                struct sw_err *err);

/** release_install() - let @m download, verify and install its package, and start swarmd.
 * @version: from release_check(); it is an error if the directory now has another
 * Return: as machine_step(). */
[[nodiscard]] int release_install(const struct release *r, struct machine *m, const char *version,
                                  bool allow_downgrade, struct sw_err *err);

#endif
