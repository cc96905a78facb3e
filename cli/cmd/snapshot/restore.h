/* SPDX-License-Identifier: Apache-2.0
 * restore.h - swarm snapshot restore and release.
 *
 * The restore keeps no state of its own. Each step asks the new cluster what is done already, so the
 * command can be repeated, also from another computer. */
#ifndef SWARM_CLI_CMD_SNAPSHOT_RESTORE_H
#define SWARM_CLI_CMD_SNAPSHOT_RESTORE_H

#include "cli/cmd/command.h"

extern const struct option snapshot_restore_options[];
extern const char snapshot_restore_more[];
extern const char snapshot_release_more[];

/** snapshot_run_restore() - create a cluster on empty machines from a backup. */
int snapshot_run_restore(struct cli *cli, const struct args *args, struct sw_err *err);
/** snapshot_run_release() - release what a restored cluster holds. */
int snapshot_run_release(struct cli *cli, const struct args *args, struct sw_err *err);

#endif
