/* SPDX-License-Identifier: Apache-2.0
 * container_body.h - from the options of "run" and "create" to the Engine API's request. */
#ifndef SWARM_CLI_CMD_CONTAINER_CONTAINER_BODY_H
#define SWARM_CLI_CMD_CONTAINER_CONTAINER_BODY_H

#include "cli/cmd/command.h"

/** container_body() - the body of POST /containers/create. Reads the files that options name.
 * @args: image, command and arguments are its operands
 * @out:  returned, release with json_decref() */
int container_body(const struct cli *cli, const struct args *args, json_t **out,
                   struct sw_err *err);

/** container_security() - options as --security-opt has them into @body. Reads seccomp profiles. */
int container_security(json_t *body, const struct strv *given, struct sw_err *err);

/** container_limits() - CPU, memory and the like into @host, as "update" also sets them. */
void container_limits(json_t *host, const struct args *args);
/** container_networks() - --network and what belongs to it: HostConfig.NetworkMode and
 * NetworkingConfig of @body. */
int container_networks(json_t *body, const struct args *args, struct sw_err *err);

#endif
