/* SPDX-License-Identifier: Apache-2.0
 * project_data.h - keep a deploy from replacing the data of tasks, such as a database that Git tracks.
 *
 * Only a node knows what its tasks have written, and it never replaces such a file without permission
 * (agent/volume/project). The client asks it first, so that the user can decide before anything changes. */
#ifndef SWARM_CLI_CMD_STACK_PROJECT_DATA_H
#define SWARM_CLI_CMD_STACK_PROJECT_DATA_H

#include "cli/cmd/stack/stack_deploy.h"
#include "cli/project/archive.h"

/** project_data_check() - refuse the deploy if the archive @a of @m changes files that hold data, unless
 * --upload names them. @copies: as for project_plan_apply().
 * Return: whether such a file is to be replaced. */
bool project_data_check(struct deploy *d, const struct project_tree *t, const json_t *copies,
                        const struct project_mount *m, const struct project_archive *a);
/** project_data_may_replace() - whether an --upload on the command line names the file @path, which holds
 * data. That holds once, so the stack then does not remember it. */
bool project_data_may_replace(struct deploy *d, const char *path);
/** project_data_refuse() - refuse the deploy because of these absolute @paths. */
void project_data_refuse(struct deploy *d, const struct strv *paths);
/** project_data_permit() - let the nodes replace those files. Return: 0; an error of the client. */
[[nodiscard]] int project_data_permit(struct deploy *d, struct sw_err *err);

#endif
