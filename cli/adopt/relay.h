/* SPDX-License-Identifier: Apache-2.0
 * relay.h - stream a tar archive from one daemon to another without a temporary file.
 *
 * If the download fails, the upload is aborted, so the receiver never takes a truncated archive for
 * a complete one. */
#ifndef SWARM_CLI_ADOPT_RELAY_H
#define SWARM_CLI_ADOPT_RELAY_H

#include "cli/client/client.h"

struct relay { /* all borrowed */
    struct client *from;
    const char *get; /* path of the download */
    struct client *to;
    const char *method, *path; /* the upload request */
    const json_t *only; /* object whose keys are the paths to keep ("/etc/motd"); NULL: all */
    bool
        allow_truncated; /* tolerate a truncated archive: the files are in use and will be copied again */
    struct sw_buf *answer; /* the upload's response is appended; may be NULL */
};

/** relay_run() - copy the archive. Blocks; a second thread uses @r->from until it returns.
 * Return: 0; -errno; SW_E_PROTOCOL for a damaged or truncated archive; otherwise as
 * client_call(). */
[[nodiscard]] int relay_run(const struct relay *r, struct sw_err *err);

#endif
