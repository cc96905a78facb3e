/* SPDX-License-Identifier: Apache-2.0
 * project_inputs.h - keep private files out of images, and incomplete checkouts out of images, configs and secrets.
 * cli/project/archive.c does the same for mounts.
 *
 * A *private* file has variables or secrets that the project reads, and Git does not track it. */
#ifndef SWARM_CLI_CMD_STACK_PROJECT_INPUTS_H
#define SWARM_CLI_CMD_STACK_PROJECT_INPUTS_H

#include "cli/cmd/stack/stack_deploy.h"

/** project_find_private() - fill d->private_files. @read: the files that were read to load the project @root, of
 * which @yaml are Compose files. Return: 0; as project_git_list(). */
[[nodiscard]] int project_find_private(struct deploy *d, const struct strv *read,
                                       const struct strv *yaml, const struct yn *root,
                                       struct sw_err *err);
/** project_option_path() - the absolute path for a value of --upload or --no-upload. Release with sw_free(). */
char *project_option_path(const struct deploy *d, const char *given);
/** project_typed_paths() - append those paths for each such @option on the command line to @out. */
void project_typed_paths(const struct deploy *d, const char *option, struct strv *out);
/** project_check_inputs() - refuse the builds, configs and secrets that would use such files.
 * Return: 0; as project_git_list(). */
[[nodiscard]] int project_check_inputs(struct deploy *d, struct sw_err *err);

#endif
