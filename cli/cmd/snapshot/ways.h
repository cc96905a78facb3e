/* SPDX-License-Identifier: Apache-2.0
 * ways.h - show how the next backup would get a consistent source for each volume. */
#ifndef SWARM_CLI_CMD_SNAPSHOT_WAYS_H
#define SWARM_CLI_CMD_SNAPSHOT_WAYS_H

#include <stdio.h>

#include "cli/cmd/common.h"

/** snapshot_print_ways() - ask the nodes, and print one line for each way and reason. A node that does not answer
 * is shown as unknown. */
void snapshot_print_ways(struct cli *cli, FILE *to);

#endif
