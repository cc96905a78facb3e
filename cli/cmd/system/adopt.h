/* SPDX-License-Identifier: Apache-2.0
 * adopt.h - "swarm adopt": moving in from a dockerd. The work is cli/adopt's. */
#ifndef SWARM_CLI_CMD_SYSTEM_ADOPT_H
#define SWARM_CLI_CMD_SYSTEM_ADOPT_H

#include "cli/cmd/command.h"

extern const struct option adopt_flags[];
extern const char adopt_more[]; /* for the help */
int adopt_run(struct cli *cli, const struct args *args, struct sw_err *err);

#endif
