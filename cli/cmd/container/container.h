/* SPDX-License-Identifier: Apache-2.0
 * container.h - declarations shared by the "container" commands, most of which also exist at the
 * top level. */
#ifndef SWARM_CLI_CMD_CONTAINER_CONTAINER_H
#define SWARM_CLI_CMD_CONTAINER_CONTAINER_H

#include "cli/cmd/common.h"

/** container_get() - inspect a container. @out: returned, release with json_decref(). */
int container_get(struct cli *cli, const char *name, json_t **out, struct sw_err *err);

/** container_row() - the "ls" row for an entry of GET /containers/json. @full disables truncation.
 * Return: release with json_decref(). */
json_t *container_row(const json_t *container, bool full);
extern const struct option container_ls_options[];
int container_run_ls(struct cli *cli, const struct args *args, struct sw_err *err);

/* container_life.c */
extern const struct option container_start_options[];
extern const struct option container_stop_options[]; /* also used by restart */
extern const struct option container_kill_options[];
extern const struct option container_rm_options[];
int container_run_start(struct cli *cli, const struct args *args, struct sw_err *err);
int container_run_stop(struct cli *cli, const struct args *args, struct sw_err *err);
int container_run_restart(struct cli *cli, const struct args *args, struct sw_err *err);
int container_run_kill(struct cli *cli, const struct args *args, struct sw_err *err);
int container_run_pause(struct cli *cli, const struct args *args, struct sw_err *err);
int container_run_unpause(struct cli *cli, const struct args *args, struct sw_err *err);
int container_run_wait(struct cli *cli, const struct args *args, struct sw_err *err);
int container_run_rename(struct cli *cli, const struct args *args, struct sw_err *err);
int container_run_rm(struct cli *cli, const struct args *args, struct sw_err *err);

extern const struct option container_update_options[];
int container_run_update(struct cli *cli, const struct args *args, struct sw_err *err);

extern const struct option container_logs_options[];
/** container_print_logs() - print <before><name>/logs according to container_logs_options. @tty: the
 * response has no frames. Return: as client_stream(). */
int container_print_logs(struct cli *cli, const char *before, const char *name, bool tty,
                         const struct args *args, struct sw_err *err);
int container_run_logs(struct cli *cli, const struct args *args, struct sw_err *err);

/* container_files.c */
extern const struct option container_commit_options[];
extern const struct option container_export_options[];
int container_run_commit(struct cli *cli, const struct args *args, struct sw_err *err);
int container_run_diff(struct cli *cli, const struct args *args, struct sw_err *err);
int container_run_export(struct cli *cli, const struct args *args, struct sw_err *err);
int container_run_port(struct cli *cli, const struct args *args, struct sw_err *err);

extern const struct option container_cp_options[];
int container_run_cp(struct cli *cli, const struct args *args, struct sw_err *err);

/** container_stats_row() - the "stats" row for the response @s to GET /containers/{id}/stats. @full
 * disables truncation. Return: release with json_decref(). */
json_t *container_stats_row(const char *container, const json_t *s, bool full);
/** container_stats_repaint() - overwrite the screen with @text line by line, because clearing it
 * would flicker. */
void container_stats_repaint(const struct sw_buf *text);
extern const struct option container_stats_options[];
int container_run_stats(struct cli *cli, const struct args *args, struct sw_err *err);

#endif
