/* SPDX-License-Identifier: Apache-2.0
 * container_create.h - "create" and "run". */
#ifndef SWARM_CLI_CMD_CONTAINER_CONTAINER_CREATE_H
#define SWARM_CLI_CMD_CONTAINER_CONTAINER_CREATE_H

#include "cli/cmd/command.h"

#define EXIT_DAEMON 125 /* Docker's exit status if the container did not run */

/** container_create() - create a container for "run" or "create", pulling the image according to
 * --pull. @body: from container_body(). @id: returned, release with sw_free(). */
int container_create(struct cli *cli, const struct args *args, json_t *body, char **id,
                     struct sw_err *err);
/** container_proxies() - add the proxy variables from config.json to the environment in @body. */
void container_proxies(const struct cli *cli, json_t *body);

int container_run_create(struct cli *cli, const struct args *args, struct sw_err *err);
int container_run_run(struct cli *cli, const struct args *args, struct sw_err *err);

/** container_print_error() - print @err and a pointer to the help of @command. Return: @status. */
int container_print_error(const struct cli *cli, const char *command, int status,
                          const struct sw_err *err);

#endif
