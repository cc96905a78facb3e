/* SPDX-License-Identifier: Apache-2.0
 * node_reboot.h - "node reboot"; see struct command. */
#ifndef SWARM_CLI_CMD_SWARM_NODE_REBOOT_H
#define SWARM_CLI_CMD_SWARM_NODE_REBOOT_H

#include "cli/cmd/common.h"

int node_reboot_run(struct cli *cli, const struct args *args, struct sw_err *err);
extern const struct option node_reboot_options[];
extern const char node_reboot_more[];

#endif
