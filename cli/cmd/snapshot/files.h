/* SPDX-License-Identifier: Apache-2.0
 * files.h - swarm snapshot files. */
#ifndef SWARM_CLI_CMD_SNAPSHOT_FILES_H
#define SWARM_CLI_CMD_SNAPSHOT_FILES_H

#include "cli/cmd/command.h"

extern const struct option snapshot_files_options[];

/** snapshot_run_files() - list a directory in the backup of a volume. */
int snapshot_run_files(struct cli *cli, const struct args *args, struct sw_err *err);

#endif
