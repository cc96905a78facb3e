/* SPDX-License-Identifier: Apache-2.0
 * container_body.h - convert the options of "run" and "create" into an Engine API request. */
#ifndef SWARM_CLI_CMD_CONTAINER_CONTAINER_BODY_H
#define SWARM_CLI_CMD_CONTAINER_CONTAINER_BODY_H

#include "cli/cmd/command.h"

/**
 * container_body() - build the body for POST /containers/create, reading any files that the options
 * name
 * @args: the operands are the image, the command and its arguments
 * @out:  returned; release with json_decref()
 */
[[nodiscard]] int container_body(const struct cli *cli, const struct args *args, json_t **out,
                                 struct sw_err *err);

/** container_security() - add @given, in the syntax of --security-opt, to @body. Seccomp profiles
 * are read from their files and sent inline. */
[[nodiscard]] int container_security(json_t *body, const struct strv *given, struct sw_err *err);

/** container_limits() - set the resource limits (CPU, memory ...) in the HostConfig @host. Shared
 * with "update". */
void container_limits(json_t *host, const struct args *args);
/** container_networks() - set HostConfig.NetworkMode and NetworkingConfig in @body from --network
 * and the related options. */
[[nodiscard]] int container_networks(json_t *body, const struct args *args, struct sw_err *err);

#endif
