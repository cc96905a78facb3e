/* SPDX-License-Identifier: Apache-2.0
 * adopt.h - "swarm adopt": migrate from dockerd. The migration itself is in cli/adopt. */
#ifndef SWARM_CLI_CMD_SYSTEM_ADOPT_H
#define SWARM_CLI_CMD_SYSTEM_ADOPT_H

#include "cli/cmd/command.h"

extern const struct option adopt_flags[];
extern const char adopt_more[]; /* long description for --help */
int adopt_run(struct cli *cli, const struct args *args, struct sw_err *err);

#endif
