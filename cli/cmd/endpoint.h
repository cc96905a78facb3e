/* SPDX-License-Identifier: Apache-2.0
 * endpoint.h - select the daemon to talk to, and its TLS settings.
 *
 * In order of precedence: --context or --host; SWARM_HOST; DOCKER_HOST; DOCKER_CONTEXT; the context
 * selected by "context use"; the first default socket that exists, unless its swarmd was stopped. */
#ifndef SWARM_CLI_CMD_ENDPOINT_H
#define SWARM_CLI_CMD_ENDPOINT_H

#include "cli/cmd/command.h"

/** endpoint_find() - set the context, host and TLS settings of @cli. If the context cannot be read,
 * the error is stored in cli->endpoint_error, so that only commands that need a daemon fail.
 * Return: 0; SW_E_INVALID for conflicting options. */
[[nodiscard]] int endpoint_find(struct cli *cli, const struct args *global, struct sw_err *err);
/** endpoint_default() - like endpoint_find(), but always selects the "default" context. */
void endpoint_default(struct cli *cli, const struct args *global);
/** endpoint_of_context() - like endpoint_find(), for the stored context @name. @cli has no endpoint
 * yet. If the context cannot be loaded, cli->endpoint_error is set and cli->host is "". */
void endpoint_of_context(struct cli *cli, const struct args *global, const char *name);
void endpoint_fini(struct cli *cli);

/** endpoint_is_missing() - true if @cli has the default socket, and that does not exist. */
bool endpoint_is_missing(const struct cli *cli);

/** endpoint_host_variable() - the name of the environment variable that overrides the current
 * context, or NULL if none is set. */
const char *endpoint_host_variable(void);

#endif
