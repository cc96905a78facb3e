/* SPDX-License-Identifier: Apache-2.0
 * data.h - refuse a deploy that would undo what tasks have changed, such as a database that Git tracks.
 *
 * Only a node knows what its tasks have changed, and it never replaces such a file without permission
 * (agent/volume/project). The client asks it first, so that the user can decide before anything changes. */
#ifndef SWARM_CLI_DEPLOY_SELECT_DATA_H
#define SWARM_CLI_DEPLOY_SELECT_DATA_H

#include "cli/deploy/select/files.h"
#include "cli/project/archive.h"

/** data_check() - refuse the deploy if the archive @a of @mount changes files that tasks have changed too, unless
 * a typed --upload names them. Those are added to @out, and those that the user has left out to @declined.
 * @is_changed: whether @a differs from the deployed archive.
 * Return: whether a node has to replace such a file, which takes a new version even of an unchanged archive. */
bool data_check(const struct deploy_mounts *m, const struct project_tree *t,
                const struct project_mount *mount, const struct project_archive *a, bool is_changed,
                struct strv *declined, struct deploy_files *out);

#endif
