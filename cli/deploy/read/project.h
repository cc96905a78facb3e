/* SPDX-License-Identifier: Apache-2.0
 * project.h - find and load the files of a Compose project. */
#ifndef SWARM_CLI_DEPLOY_READ_PROJECT_H
#define SWARM_CLI_DEPLOY_READ_PROJECT_H

#include "cli/deploy/read/inputs.h"
#include "cli/deploy/read/source.h"

/* The name decides which options are remembered, so it comes from the typed ones alone. */
struct project_name {
    char *stack;
    char *dir; /* the project's directory without remembered options */
    json_t *
        texts; /* path -> content, of the files that have been read; a pipe can be read only once */
};

/** project_name_find() - @out: zero; release with project_name_fini(). Return: 0; SW_E_INVALID; SW_E_NOT_FOUND. */
[[nodiscard]] int project_name_find(struct cli *cli, const struct args *args,
                                    struct project_name *out, struct sw_err *err);
void project_name_fini(struct project_name *n);

/** project_read() - like stack_load(), and fill s->dir and s->project. @s has its command. */
[[nodiscard]] int project_read(struct deploy_source *s, const struct project_name *name,
                               const struct deploy_recalled *recalled, struct stack_files *files,
                               struct compose *out, struct sw_err *err);

/** project_find_private() - fill s->project.private_files. @files: those that were read to load the project @root.
 * Return: 0; as project_git_list(). */
[[nodiscard]] int project_find_private(struct deploy_source *s, const struct stack_files *files,
                                       const struct yn *root, struct sw_err *err);

/** project_print_remembered() - name the @options of inputs_recall(). */
void project_print_remembered(const struct strv *options);

#endif
