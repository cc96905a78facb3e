/* SPDX-License-Identifier: Apache-2.0
 * api_fields.h - request fields that an older daemon does not know, and would ignore. Pure.
 *
 * Source: the Engine API's version history, 1.45 to 1.51. */
#ifndef SWARM_CLI_CLIENT_API_FIELDS_H
#define SWARM_CLI_CLIENT_API_FIELDS_H

#include "cli/base/js.h"
#include "common/base/err.h"

/** api_version_less() - whether the version @a ("1.44") is older than @b. A malformed one counts as
 * the oldest. */
bool api_version_less(const char *a, const char *b);

/** api_require() - check that @version is at least @needed for the feature @what.
 * Return: 0; SW_E_UNSUPPORTED with Docker's message. */
[[nodiscard]] int api_require(const char *version, const char *needed, const char *what,
                              struct sw_err *err);

/**
 * api_fields_check() - check the @body of a request to @path against the API @version
 * @warnings: receives one text for each setting that is lost but harmless, such as an interface name,
 *            and for the mounts of a service
 *
 * Return: 0; SW_E_UNSUPPORTED if the loss would be harmful, as when a whole volume is mounted
 * instead of a subpath.
 */
[[nodiscard]] int api_fields_check(const char *version, const char *path, const json_t *body,
                                   struct strv *warnings, struct sw_err *err);

#endif
