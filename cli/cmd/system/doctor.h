/* SPDX-License-Identifier: Apache-2.0
 * doctor.h - "swarm doctor": collects facts from the daemon, and prints what cli/doctor concludes. */
#ifndef SWARM_CLI_CMD_SYSTEM_DOCTOR_H
#define SWARM_CLI_CMD_SYSTEM_DOCTOR_H

#include "cli/cmd/command.h"

extern const struct option doctor_options[];
extern const char doctor_more[];

/** doctor_run() - Return: an enum doctor_status; < 0 for invalid arguments. */
int doctor_run(struct cli *cli, const struct args *args, struct sw_err *err);

#endif
