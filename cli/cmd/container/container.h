/* SPDX-License-Identifier: Apache-2.0
 * container.h - declarations shared by the "container" commands, most of which also exist at the
 * top level. */
#ifndef SWARM_CLI_CMD_CONTAINER_CONTAINER_H
#define SWARM_CLI_CMD_CONTAINER_CONTAINER_H

#include "cli/cmd/common.h"

/** container_get() - inspect a container. @out: returned, release with json_decref(). */
[[nodiscard]] int container_get(struct cli *cli, const char *name, json_t **out,
                                struct sw_err *err);

/** container_row() - the "ls" row for an entry of GET /containers/json. @full disables truncation.
 * Return: release with json_decref(). */
json_t *container_row(const json_t *container, bool full);
extern const struct option container_ls_options[];
[[nodiscard]] int container_run_ls(struct cli *cli, const struct args *args, struct sw_err *err);

/* container_life.c */
extern const struct option container_start_options[];
extern const struct option container_stop_options[]; /* also used by restart */
extern const struct option container_kill_options[];
extern const struct option container_rm_options[];
[[nodiscard]] int container_run_start(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int container_run_stop(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int container_run_restart(struct cli *cli, const struct args *args,
                                        struct sw_err *err);
[[nodiscard]] int container_run_kill(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int container_run_pause(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int container_run_unpause(struct cli *cli, const struct args *args,
                                        struct sw_err *err);
[[nodiscard]] int container_run_wait(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int container_run_rename(struct cli *cli, const struct args *args,
                                       struct sw_err *err);
[[nodiscard]] int container_run_rm(struct cli *cli, const struct args *args, struct sw_err *err);

extern const struct option container_update_options[];
[[nodiscard]] int container_run_update(struct cli *cli, const struct args *args,
                                       struct sw_err *err);

/* clang-format off */
#define LOG_TIME_OPTIONS \
    OPTION_STRING("since", 0, "Show logs since timestamp (e.g. \"2013-01-02T13:23:37Z\") or relative (e.g. \"42m\" for 42 minutes)"), \
    { "tail", 'n', OPT_STRING, NULL, "Number of lines to show from the end of the logs", "all", NULL, false }, \
    OPTION_BOOL("timestamps", 't', "Show timestamps"), \
    OPTION_STRING("until", 0, "Show logs before a timestamp (e.g. \"2013-01-02T13:23:37Z\") or relative (e.g. \"42m\" for 42 minutes)")
/* clang-format on */
extern const struct option container_logs_options[];
/** container_print_logs() - print <before><name>/logs according to container_logs_options. @tty: the
 * response has no frames. Return: as client_stream(). */
[[nodiscard]] int container_print_logs(struct cli *cli, const char *before, const char *name,
                                       bool tty, const struct args *args, struct sw_err *err);
[[nodiscard]] int container_run_logs(struct cli *cli, const struct args *args, struct sw_err *err);

/* container_files.c */
extern const struct option container_commit_options[];
extern const struct option container_export_options[];
[[nodiscard]] int container_run_commit(struct cli *cli, const struct args *args,
                                       struct sw_err *err);
[[nodiscard]] int container_run_diff(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int container_run_export(struct cli *cli, const struct args *args,
                                       struct sw_err *err);
[[nodiscard]] int container_run_port(struct cli *cli, const struct args *args, struct sw_err *err);

extern const struct option container_cp_options[];
[[nodiscard]] int container_run_cp(struct cli *cli, const struct args *args, struct sw_err *err);

/** container_stats_row() - the "stats" row for the response @s to GET /containers/{id}/stats. @full
 * disables truncation. Return: release with json_decref(). */
json_t *container_stats_row(const char *container, const json_t *s, bool full);
/** container_stats_repaint() - overwrite the screen with @text line by line, because clearing it
 * would flicker. */
void container_stats_repaint(const struct sw_buf *text);
extern const struct option container_stats_options[];
[[nodiscard]] int container_run_stats(struct cli *cli, const struct args *args, struct sw_err *err);

/* container_options.c - the option table that "run" and "create" share. */
#define CONTAINER_RUN_ONLY 3 /* leading rows that "create" does not have */

extern const struct option container_run_options[];
#define container_create_options (&container_run_options[CONTAINER_RUN_ONLY])

#define DETACH_KEYS_HELP "Override the key sequence for detaching a container"

/* container_create.c - "create" and "run". */
#define EXIT_DAEMON 125 /* Docker's exit status if the container did not run */

/** container_create() - create a container for "run" or "create", pulling the image according to
 * --pull. @body: from container_body(). @id: returned, release with sw_free(). */
[[nodiscard]] int container_create(struct cli *cli, const struct args *args, json_t *body,
                                   char **id, struct sw_err *err);
/** container_proxies() - add the proxy variables from config.json to the environment in @body. */
void container_proxies(const struct cli *cli, json_t *body);

[[nodiscard]] int container_run_create(struct cli *cli, const struct args *args,
                                       struct sw_err *err);
[[nodiscard]] int container_run_run(struct cli *cli, const struct args *args, struct sw_err *err);

/** container_print_error() - print @err and a pointer to the help of @command. Return: @status. */
int container_print_error(const struct cli *cli, const char *command, int status,
                          const struct sw_err *err);

/* exec.c - "exec", "attach" and "top": commands that act on a running container. */
struct exec_target {
    const char *container; /* name or ID */
    bool interactive;      /* forward standard input */
    bool tty;
    bool separator; /* the operand after the container is "--", and not the command */
    bool signals;   /* forward SIGINT, SIGTERM and others to the process */
};
/** exec_in() - run the command that follows the first operand of @args, with the other options of
 * "exec". Return: the command's exit status; < 0. */
[[nodiscard]] int exec_in(struct cli *cli, const struct args *args, const struct exec_target *t,
                          struct sw_err *err);

extern const struct option exec_options[];
extern const struct option attach_options[];
[[nodiscard]] int exec_run(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int attach_run(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int top_run(struct cli *cli, const struct args *args, struct sw_err *err);

#endif
