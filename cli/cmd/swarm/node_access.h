/* SPDX-License-Identifier: Apache-2.0
 * node_access.h - "node grant" and "node revoke": another person's access to the nodes. See struct command.
 *
 * Access is an account on each machine. The cluster's state has no record of it. */
#ifndef SWARM_CLI_CMD_SWARM_NODE_ACCESS_H
#define SWARM_CLI_CMD_SWARM_NODE_ACCESS_H

#include "cli/cmd/command.h"

int node_grant_run(struct cli *cli, const struct args *args, struct sw_err *err);
int node_revoke_run(struct cli *cli, const struct args *args, struct sw_err *err);
extern const struct option node_grant_options[];
extern const struct option node_revoke_options[];
extern const char node_grant_more[];
extern const char node_revoke_more[];

#endif
