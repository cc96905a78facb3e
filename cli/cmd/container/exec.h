/* SPDX-License-Identifier: Apache-2.0
 * exec.h - "exec", "attach" and "top": commands that act on a running container. */
#ifndef SWARM_CLI_CMD_CONTAINER_EXEC_H
#define SWARM_CLI_CMD_CONTAINER_EXEC_H

#include "cli/cmd/command.h"

extern const struct option exec_options[];
extern const struct option attach_options[];
int exec_run(struct cli *cli, const struct args *args, struct sw_err *err);
int attach_run(struct cli *cli, const struct args *args, struct sw_err *err);
int top_run(struct cli *cli, const struct args *args, struct sw_err *err);

#endif
