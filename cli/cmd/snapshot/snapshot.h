/* SPDX-License-Identifier: Apache-2.0
 * snapshot.h - swarm snapshot: scheduled backups of the cluster's state, volumes and images. */
#ifndef SWARM_CLI_CMD_SNAPSHOT_SNAPSHOT_H
#define SWARM_CLI_CMD_SNAPSHOT_SNAPSHOT_H

#include <stdio.h>

#include "cli/cmd/common.h"

/** snapshot_create_backup() - make a backup now, and show its progress on standard error.
 * @id: returned, also for a backup that is not complete; release with sw_free()
 * Return: 0; the API's error; SW_E_INTERNAL with what the backup lacks. */
[[nodiscard]] int snapshot_create_backup(struct cli *cli, const struct args *args, char **id,
                                         struct sw_err *err);

/* schedule.c - swarm snapshot schedule, status and key. */
extern const struct option snapshot_schedule_options[];
extern const struct option snapshot_key_options[];

/** snapshot_run_schedule() - set up, change or turn off the schedule; without arguments, show it. */
[[nodiscard]] int snapshot_run_schedule(struct cli *cli, const struct args *args,
                                        struct sw_err *err);
/** snapshot_run_status() - show the schedule and the outcome of the last run. */
[[nodiscard]] int snapshot_run_status(struct cli *cli, const struct args *args, struct sw_err *err);
/** snapshot_run_key() - print or save the recovery key. */
[[nodiscard]] int snapshot_run_key(struct cli *cli, const struct args *args, struct sw_err *err);

/* files.c - swarm snapshot files. */
extern const struct option snapshot_files_options[];

/** snapshot_run_files() - list a directory in the backup of a volume. */
[[nodiscard]] int snapshot_run_files(struct cli *cli, const struct args *args, struct sw_err *err);

/* restore.c - swarm snapshot restore and release.
 * The restore keeps no state of its own. Each step asks the new cluster what is done already, so the
 * command can be repeated, also from another computer. */
extern const struct option snapshot_restore_options[];
extern const char snapshot_restore_more[];
extern const char snapshot_release_more[];

/** snapshot_run_restore() - create a cluster on empty machines from a backup. */
[[nodiscard]] int snapshot_run_restore(struct cli *cli, const struct args *args,
                                       struct sw_err *err);
/** snapshot_run_release() - release what a restored cluster holds. */
[[nodiscard]] int snapshot_run_release(struct cli *cli, const struct args *args,
                                       struct sw_err *err);

/* ages.c - the column BACKUP of "volume ls --all-nodes". */
/** snapshot_add_ages() - set Backup in each of @rows, which have NodeID and Name.
 * Return: false, with @rows unchanged, if there is no schedule or it cannot be read. */
bool snapshot_add_ages(struct cli *cli, json_t *rows);

/* unsaved.c - name the bind mounts that backups do not save. */
/** snapshot_print_unsaved() - print those in @status, the response of GET /snapshots/schedule. */
void snapshot_print_unsaved(FILE *to, const json_t *status);
/** snapshot_warn_unsaved() - ask for them, and print them on standard error. */
void snapshot_warn_unsaved(struct cli *cli);

/* ways.c - show how the next backup would get a consistent source for each volume. */
/** snapshot_print_ways() - ask the nodes, and print one line for each way and reason. A node that does not answer
 * is shown as unknown. */
void snapshot_print_ways(struct cli *cli, FILE *to);

#endif
