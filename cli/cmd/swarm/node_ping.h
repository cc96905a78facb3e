/* SPDX-License-Identifier: Apache-2.0
 * node_ping.h - "swarm node ping". */
#ifndef SWARM_CLI_CMD_SWARM_NODE_PING_H
#define SWARM_CLI_CMD_SWARM_NODE_PING_H

#include "cli/cmd/common.h"

/** node_ping_run() - print the data paths of a node. Return: 0; < 0 if the request fails or if a
 * peer is unreachable. */
int node_ping_run(struct cli *cli, const struct args *args, struct sw_err *err);

#endif
