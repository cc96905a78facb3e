/* SPDX-License-Identifier: Apache-2.0
 * node.h - the "node" commands that have a file of their own. See struct command. */
#ifndef SWARM_CLI_CMD_SWARM_NODE_H
#define SWARM_CLI_CMD_SWARM_NODE_H

#include "cli/cmd/common.h"

/* node_access.c - "node grant" and "node revoke": another person's access to the nodes.
 * Access is an account on each machine. The cluster's state has no record of it. */
[[nodiscard]] int node_grant_run(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int node_revoke_run(struct cli *cli, const struct args *args, struct sw_err *err);
extern const struct option node_grant_options[];
extern const struct option node_revoke_options[];
extern const char node_grant_more[];
extern const char node_revoke_more[];

/* node_ping.c - "swarm node ping". */
/** node_ping_run() - print the data paths of a node. Return: 0; < 0 if the request fails or if a
 * peer is unreachable. */
[[nodiscard]] int node_ping_run(struct cli *cli, const struct args *args, struct sw_err *err);

/* node_reboot.c - "node reboot". */
[[nodiscard]] int node_reboot_run(struct cli *cli, const struct args *args, struct sw_err *err);
extern const struct option node_reboot_options[];
extern const char node_reboot_more[];

/* node_reset.c - "node reset": delete all state of swarmd on machines, over SSH.
 * It uses neither a context nor a manager, so it also works on a swarm that is incomplete or has no quorum. */
[[nodiscard]] int node_reset_run(struct cli *cli, const struct args *args, struct sw_err *err);
extern const struct option node_reset_options[];
extern const char node_reset_more[];

#endif
