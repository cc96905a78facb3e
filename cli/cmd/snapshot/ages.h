/* SPDX-License-Identifier: Apache-2.0
 * ages.h - the column BACKUP of "volume ls --all-nodes". */
#ifndef SWARM_CLI_CMD_SNAPSHOT_AGES_H
#define SWARM_CLI_CMD_SNAPSHOT_AGES_H

#include "cli/cmd/command.h"

/** snapshot_add_ages() - set Backup in each of @rows, which have NodeID and Name.
 * Return: false, with @rows unchanged, if there is no schedule or it cannot be read. */
bool snapshot_add_ages(struct cli *cli, json_t *rows);

#endif
