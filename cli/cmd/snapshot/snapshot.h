/* SPDX-License-Identifier: Apache-2.0
 * snapshot.h - swarm snapshot: scheduled backups of the cluster's state, volumes and images. */
#ifndef SWARM_CLI_CMD_SNAPSHOT_SNAPSHOT_H
#define SWARM_CLI_CMD_SNAPSHOT_SNAPSHOT_H

#include "cli/cmd/command.h"

extern const struct command cmd_snapshot[];

#endif
