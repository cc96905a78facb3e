/* SPDX-License-Identifier: Apache-2.0
 * data.h - keep a deploy from replacing the data of tasks, such as a database that Git tracks.
 *
 * Only a node knows what its tasks have written, and it never replaces such a file without permission
 * (agent/volume/project). The client asks it first, so that the user can decide before anything changes. */
#ifndef SWARM_CLI_DEPLOY_SELECT_DATA_H
#define SWARM_CLI_DEPLOY_SELECT_DATA_H

#include "cli/deploy/select/files.h"
#include "cli/project/archive.h"

/** data_check() - refuse the deploy if the archive @a of @mount changes files that hold data, unless
 * --upload names them. Those are added to @out. Return: whether there are any. */
bool data_check(const struct deploy_mounts *m, const struct project_tree *t,
                const struct project_mount *mount, const struct project_archive *a,
                struct deploy_files *out);
/** data_may_replace() - whether an --upload on the command line names the file @path, which holds
 * data. It is then added to out->replaced. */
bool data_may_replace(const struct deploy_mounts *m, const char *path, struct deploy_files *out);
/** data_refuse() - refuse the deploy because of these absolute @paths. */
void data_refuse(const struct deploy_mounts *m, const struct strv *paths);

#endif
