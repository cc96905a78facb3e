/* SPDX-License-Identifier: Apache-2.0
 * container_create.h - "create" and "run". */
#ifndef SWARM_CLI_CMD_CONTAINER_CONTAINER_CREATE_H
#define SWARM_CLI_CMD_CONTAINER_CONTAINER_CREATE_H

#include "cli/cmd/command.h"

#define EXIT_DAEMON 125 /* docker's status where the container could not tell one */

/** container_create() - make a container of the options of "run" or "create"; pull its image when
 * the daemon has none. @body: see container_body(). @id: returned. */
int container_create(struct cli *cli, const struct args *args, json_t *body, char **id,
                     struct sw_err *err);
/** container_proxies() - the way out that config.json knows is meant for containers, too. */
void container_proxies(const struct cli *cli, json_t *body);

int container_run_create(struct cli *cli, const struct args *args, struct sw_err *err);
int container_run_run(struct cli *cli, const struct args *args, struct sw_err *err);

/** container_refuse() - print @err and a hint at the help of @command. Return: @status. */
int container_refuse(const struct cli *cli, const char *command, int status,
                     const struct sw_err *err);

#endif
