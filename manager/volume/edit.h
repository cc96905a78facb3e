/* SPDX-License-Identifier: Apache-2.0
 * edit.h - the elementary changes of a volume's record. They keep its invariants: a node has at
 * most one copy, and a slot uses at most one. Pure.
 *
 * Every record here is a copy that may be changed (batch.h), and owns what is added to it. */
#ifndef SWARM_MANAGER_VOLUME_EDIT_H
#define SWARM_MANAGER_VOLUME_EDIT_H

#include "manager/volume/record.h"

/** volume_edit_add_copy() - the copy on @node, which is added if the record has none there. */
Swarm__V1__VolumeCopy *volume_edit_add_copy(Swarm__V1__Volume *record, const struct view_node *node,
                                            int64_t now_ns);
/** volume_edit_name_machine() - store in @copy that it is on the machine of @node. */
void volume_edit_name_machine(Swarm__V1__VolumeCopy *copy, const struct view_node *node);
/** volume_edit_remove_copy() - remove and free copy number @i. */
void volume_edit_remove_copy(Swarm__V1__Volume *record, size_t i);
/** volume_edit_learn() - take over what the node of @copy has reported about it. A decision about the copy ends if
 * the report shows that it has been used since. */
void volume_edit_learn(Swarm__V1__VolumeCopy *copy, const Swarm__V1__NodeVolume *reported);

/** volume_edit_bind() - make @to the home of @slot. @from is the present one, or NULL. */
void volume_edit_bind(Swarm__V1__VolumeCopy *from, Swarm__V1__VolumeCopy *to,
                      struct volume_slot slot);
/** volume_edit_bind_all() - likewise for all slots of @from. */
void volume_edit_bind_all(Swarm__V1__VolumeCopy *from, Swarm__V1__VolumeCopy *to);
/** volume_edit_depart() - note that @slot has data in @copy, but uses another one. */
void volume_edit_depart(Swarm__V1__VolumeCopy *copy, struct volume_slot slot, int64_t now_ns);
/** volume_edit_diverge() - likewise for all slots of @home. */
void volume_edit_diverge(Swarm__V1__VolumeCopy *copy, const Swarm__V1__VolumeCopy *home,
                         int64_t now_ns);
/** volume_edit_accept() - the reverse: the slots of @home no longer miss their data in @copy. */
void volume_edit_accept(Swarm__V1__VolumeCopy *copy, const Swarm__V1__VolumeCopy *home);
/** volume_edit_set_outdated() - retire @copy, or forget every decision about it. It is no longer diverged. */
void volume_edit_set_outdated(Swarm__V1__VolumeCopy *copy, bool outdated);
/** volume_edit_remove_user() - remove and free entry number @i of the *@n @users. */
void volume_edit_remove_user(Swarm__V1__VolumeUser **users, size_t *n, size_t i);

#endif
