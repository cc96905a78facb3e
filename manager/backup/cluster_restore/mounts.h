/* SPDX-License-Identifier: Apache-2.0
 * mounts.h - the folders of a restore, and the anonymous volumes in a backup of 1.9.
 * Private to this folder.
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
/** restore_find_slot_volumes() - make each anonymous volume of @r the slot volume of its task. One that no later task
 * would mount loses its users, and is restored as an unused volume. */
void restore_find_slot_volumes(const struct view *v, Swarm__V1__Restore *r);
/** restore_add_image_volumes() - record their paths, so that the tasks claim them. */
void restore_add_image_volumes(const struct view *v, const Swarm__V1__Restore *r, struct txn *x);

/** restore_is_folder() - true if @volume is a path of the host that the state explains. */
bool restore_is_folder(const Swarm__V1__RestoreVolume *volume);
/** restore_volume_name() - the name under which tasks mount @volume, unless it is a folder; borrowed. */
const char *restore_volume_name(const Swarm__V1__RestoreVolume *volume);
/** restore_folder_reason() - why the users of @folder, an entry of @r, must wait.
 * Return: NULL if they need not; otherwise release it with sw_free(). */
char *restore_folder_reason(const struct view *v, const Swarm__V1__Restore *r,
                            const Swarm__V1__RestoreVolume *folder);

#endif
