/* SPDX-License-Identifier: Apache-2.0
 * stack_file.h - load the files of a stack, with their variables. */
#ifndef SWARM_CLI_DEPLOY_READ_STACK_FILE_H
#define SWARM_CLI_DEPLOY_READ_STACK_FILE_H

#include "cli/cmd/common.h"
#include "cli/stackfile/compose.h"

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

#endif
