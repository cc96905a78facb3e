/* SPDX-License-Identifier: Apache-2.0
 * node_reset.h - "node reset": delete all state of swarmd on machines, over SSH. See struct command.
 *
 * It uses neither a context nor a manager, so it also works on a swarm that is incomplete or has no quorum. */
#ifndef SWARM_CLI_CMD_SWARM_NODE_RESET_H
#define SWARM_CLI_CMD_SWARM_NODE_RESET_H

#include "cli/cmd/command.h"

int node_reset_run(struct cli *cli, const struct args *args, struct sw_err *err);
extern const struct option node_reset_options[];
extern const char node_reset_more[];

#endif
