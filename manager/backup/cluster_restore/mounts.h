/* SPDX-License-Identifier: Apache-2.0
 * mounts.h - the bind mounts and anonymous volumes of a restore. Private to this folder.
 *
 * They are entries of Restore.volumes, under the names of common/rules/service/backup_mount.h. A path of
 * the host comes from the cluster's state, never from the manifest, whose names a node has chosen. */
#ifndef SWARM_MANAGER_BACKUP_CLUSTER_RESTORE_MOUNTS_H
#define SWARM_MANAGER_BACKUP_CLUSTER_RESTORE_MOUNTS_H

#include "manager/backup/cluster_restore/volume_index.h"

/** restore_add_mounts() - add the mounts that the tasks of the former @node write to. */
void restore_add_mounts(const struct view *v, const struct view_node *node, Swarm__V1__Restore *r,
                        struct restore_index *index);
/** restore_add_folder() - add the slots that @record binds to a path of a former host. */
void restore_add_folder(const struct view *v, const Swarm__V1__Volume *record,
                        Swarm__V1__Restore *r, struct restore_index *index);
/** restore_explain_anonymous() - give the @volume of @r its user, if it is an anonymous volume that the
 * state did not know: the task was new, the node's report was truncated, or an earlier leader had dropped it. */
void restore_explain_anonymous(const struct view *v, const Swarm__V1__Restore *r,
                               Swarm__V1__RestoreVolume *volume);
/** restore_mount_reason() - why the users of @mount, an entry of @r, must wait.
 * Return: NULL if they need not; otherwise release it with sw_free(). */
char *restore_mount_reason(const struct view *v, const Swarm__V1__Restore *r,
                           const Swarm__V1__RestoreVolume *mount);

#endif
