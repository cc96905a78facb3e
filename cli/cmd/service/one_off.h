/* SPDX-License-Identifier: Apache-2.0
 * one_off.h - "service run SERVICE COMMAND". agent/api/container/one_off.c has the protocol. */
#ifndef SWARM_CLI_CMD_SERVICE_ONE_OFF_H
#define SWARM_CLI_CMD_SERVICE_ONE_OFF_H

#include "cli/cmd/command.h"

/** one_off_run() - run the command of @args to its end. Return: its exit status; < 0. */
int one_off_run(struct cli *cli, const struct args *args, struct sw_err *err);

#endif
