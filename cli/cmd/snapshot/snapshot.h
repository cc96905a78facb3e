/* SPDX-License-Identifier: Apache-2.0
 * snapshot.h - swarm snapshot: scheduled backups of the cluster's state, volumes and images. */
#ifndef SWARM_CLI_CMD_SNAPSHOT_SNAPSHOT_H
#define SWARM_CLI_CMD_SNAPSHOT_SNAPSHOT_H

#include "cli/cmd/command.h"

extern const struct command cmd_snapshot[];

/** snapshot_create_backup() - make a backup now, and show its progress on standard error.
 * @id: returned, also for a backup that is not complete; release with sw_free()
 * Return: 0; the API's error; SW_E_INTERNAL with what the backup lacks. */
int snapshot_create_backup(struct cli *cli, const struct args *args, char **id, struct sw_err *err);

#endif
