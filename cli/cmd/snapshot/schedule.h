/* SPDX-License-Identifier: Apache-2.0
 * schedule.h - swarm snapshot schedule, status and key. */
#ifndef SWARM_CLI_CMD_SNAPSHOT_SCHEDULE_H
#define SWARM_CLI_CMD_SNAPSHOT_SCHEDULE_H

#include "cli/cmd/command.h"

extern const struct option snapshot_schedule_options[];
extern const struct option snapshot_key_options[];

/** snapshot_run_schedule() - set up, change or turn off the schedule; without arguments, show it. */
int snapshot_run_schedule(struct cli *cli, const struct args *args, struct sw_err *err);
/** snapshot_run_status() - show the schedule and the outcome of the last run. */
int snapshot_run_status(struct cli *cli, const struct args *args, struct sw_err *err);
/** snapshot_run_key() - print or save the recovery key. */
int snapshot_run_key(struct cli *cli, const struct args *args, struct sw_err *err);

#endif
