/* SPDX-License-Identifier: Apache-2.0
 * stack.h - what the files of "stack" share. */
#ifndef SWARM_CLI_CMD_STACK_STACK_H
#define SWARM_CLI_CMD_STACK_STACK_H

#include "cli/cmd/common.h"
#include "cli/stackfile/compose.h"

/* clang-format off */
#define OPTION_ENV_FILE \
    { "env-file", 0, OPT_LIST, "strings", "Read variables from this file instead of \".env\"", NULL, NULL, false }
#define STACK_DEPLOY_OPTIONS(resolve_image) \
    OPTION_BOOL("prune", 0, "Prune services that are no longer referenced"), \
    { "resolve-image", 0, OPT_STRING, NULL, "Query the registry to resolve image digest and supported platforms (\"always\", \"changed\", \"never\")", resolve_image, NULL, false }, \
    OPTION_BOOL("with-registry-auth", 0, "Send registry authentication details to Swarm agents")
/* clang-format on */

/* The texts of the compose files while they are in use. */
struct stack_files {
    struct compose_source *sources;
    struct sw_buf *texts;
    struct strv names;
    char *dir;
    struct strv dotenv; /* variables from --env-file, or the ".env" next to the first file */
    size_t n;
    json_t *unset;         /* the table of cli/yaml/unset.h; NULL if unset variables get warnings */
    struct strv env_files; /* those that replace ".env" */
    struct strv read;      /* the files that were read, as they are shown */
};

/**
 * stack_load() - load the files of --compose-file, with --env-file or the ".env" next to the first one
 * @files: zero, or with only "unset", which is then owned. It must live as long as @out; release both
 *         with stack_unload()
 */
[[nodiscard]] int stack_load(const struct cli *cli, const struct args *args,
                             struct stack_files *files, struct compose *out, struct sw_err *err);
void stack_unload(struct stack_files *files, struct compose *c);
extern const struct compose_world stack_world; /* this process: its environment and files */
/** stack_shown_path() - the part of @path below the working directory, or all of it. Borrowed. */
const char *stack_shown_path(const char *path);
/** stack_files_world() - like stack_world, with the variables of the ".env" in @files (borrowed). */
struct compose_world stack_files_world(struct stack_files *files);

/** stack_filter() - filters with the label of @stack; @args may add its --filter options. */
[[nodiscard]] int stack_filter(const struct args *args, const char *stack, json_t **out,
                               struct sw_err *err);
/** stack_list() - cmd_list() for the objects at @path that have the label of @stack. */
[[nodiscard]] int stack_list(struct cli *cli, const char *path, const char *stack, json_t **out,
                             struct sw_err *err);

/** stack_folder() - the digest by which the leader knows the stacks that were deployed from the project
 * directory @dir on this machine. Release with sw_free(). */
char *stack_folder(const char *dir);

extern const struct option deploy_project_options[];
[[nodiscard]] int deploy_run(struct cli *cli, const struct args *given,
                             struct sw_err *err); /* "swarm deploy" */
[[nodiscard]] int stack_run_deploy(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int stack_run_diff(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int stack_run_history(struct cli *cli, const struct args *args, struct sw_err *err);
extern const struct option stack_start_options[], stack_stop_options[];
[[nodiscard]] int stack_run_start(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int stack_run_stop(struct cli *cli, const struct args *args, struct sw_err *err);
extern const struct option stack_rollback_options[];
[[nodiscard]] int stack_run_rollback(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int stack_run_rm(struct cli *cli, const struct args *args, struct sw_err *err);

#endif
