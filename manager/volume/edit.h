/* SPDX-License-Identifier: Apache-2.0
 * edit.h - the elementary changes of a volume's record. They keep its invariants: a node has at
 * most one copy, and a slot uses at most one. Private to this folder and manager/migrate. Pure.
 *
 * Every record here is a copy that may be changed (batch.h), and owns what is added to it. */
#ifndef SWARM_MANAGER_VOLUME_EDIT_H
#define SWARM_MANAGER_VOLUME_EDIT_H

#include "manager/volume/record.h"

/** volume_epoch_after() - an epoch above all that @record (may be NULL) has seen. */
uint64_t volume_epoch_after(const Swarm__V1__Volume *record, int64_t now_ns);

/** volume_edit_add_copy() - the copy on @node, which is added if the record has none there. */
Swarm__V1__VolumeCopy *volume_edit_add_copy(Swarm__V1__Volume *record, const struct view_node *node,
                                            int64_t now_ns);
/** volume_edit_remove_copy() - remove and free copy number @i. */
void volume_edit_remove_copy(Swarm__V1__Volume *record, size_t i);
/** volume_edit_learn() - take over what the node of @copy has reported about it. */
void volume_edit_learn(Swarm__V1__Volume *record, Swarm__V1__VolumeCopy *copy,
                       const Swarm__V1__NodeVolume *reported, int64_t now_ns);
/** volume_edit_set_stamp() - replace the stamp of @copy. @stamp is copied, and may be NULL. */
void volume_edit_set_stamp(Swarm__V1__VolumeCopy *copy, const Swarm__V1__VolumeStamp *stamp);
/** volume_edit_new_epoch() - give @copy a new epoch, which overrules all placements made so far. */
void volume_edit_new_epoch(Swarm__V1__Volume *record, Swarm__V1__VolumeCopy *copy, int64_t now_ns);

/** volume_edit_bind() - make @to the current copy for @slot. @from is the present one, or NULL. */
void volume_edit_bind(Swarm__V1__VolumeCopy *from, Swarm__V1__VolumeCopy *to,
                      struct volume_slot slot);
/** volume_edit_unbind() - remove @slot from the users of @copy, if it is one. */
void volume_edit_unbind(Swarm__V1__VolumeCopy *copy, struct volume_slot slot);
/** volume_edit_bind_user() - likewise for all slots of from->users[@i]. */
void volume_edit_bind_user(Swarm__V1__VolumeCopy *from, size_t i, Swarm__V1__VolumeCopy *to);
/** volume_edit_depart() - note that @slot has data in @copy, but uses another one. */
void volume_edit_depart(Swarm__V1__VolumeCopy *copy, struct volume_slot slot, int64_t now_ns);
/** volume_edit_accept() - undo volume_edit_depart(), if it applies. */
void volume_edit_accept(Swarm__V1__VolumeCopy *copy, struct volume_slot slot);
/** volume_edit_hand_over() - the data of @from is now in @to, which takes its place. @from is outdated. */
void volume_edit_hand_over(Swarm__V1__Volume *record, Swarm__V1__VolumeCopy *from,
                           Swarm__V1__VolumeCopy *to, int64_t now_ns);
/** volume_edit_remove_user() - remove and free entry number @i of the *@n @users. */
void volume_edit_remove_user(Swarm__V1__VolumeUser **users, size_t *n, size_t i);

#endif
