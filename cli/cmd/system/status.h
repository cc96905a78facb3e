/* SPDX-License-Identifier: Apache-2.0
 * status.h - "swarm status": asks the daemon, and prints what cli/status makes of the responses. */
#ifndef SWARM_CLI_CMD_SYSTEM_STATUS_H
#define SWARM_CLI_CMD_SYSTEM_STATUS_H

#include "cli/cmd/command.h"

extern const struct option status_options[];
extern const char status_more[];

/** status_run() - Return: an enum status_result; < 0 for invalid arguments. */
int status_run(struct cli *cli, const struct args *args, struct sw_err *err);

#endif
