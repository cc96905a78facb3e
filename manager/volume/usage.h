/* SPDX-License-Identifier: Apache-2.0
 * usage.h - what the tasks say about which copy each slot uses. Pure.
 *
 * The records follow from the stored tasks, so a write that is lost is simply made again. If a task and a
 * record disagree, the later of the two wins: the task's claim and the copy each have an epoch. */
#ifndef SWARM_MANAGER_VOLUME_USAGE_H
#define SWARM_MANAGER_VOLUME_USAGE_H

#include "manager/volume/inventory.h"

/** volume_usage_apply() - record what @vt, whose present message is @t, implies. It is idempotent.
 * @x: the changes of this step to other tasks; may be NULL if @t is wanted.
 * @is_replaced: its successor is pending. Return: the number of copies that were examined. */
size_t volume_usage_apply(struct volume_batch *b, const struct volume_holders *h,
                          const struct txn *x, const struct view_task *vt, const Swarm__V1__Task *t,
                          bool is_replaced);

/** volume_usage_is_overruled() - true if @t was placed before another copy of one of its volumes was
 * made current. It must then be replaced. @record is set to that volume, borrowed. */
bool volume_usage_is_overruled(const struct view *v, const struct view_task *t,
                               const Swarm__V1__Volume **record);
/** volume_usage_failed_node() - the key of the node with the data of @t, if @t was placed elsewhere because that
 * node was down, and is not known to have run. Otherwise 0. */
uint64_t volume_usage_failed_node(const struct view *v, const struct view_task *t);
/** volume_usage_may_overrule() - true if the change of a record from @before to @after may overrule tasks
 * that use copy number @i of @before. */
bool volume_usage_may_overrule(const Swarm__V1__Volume *before, const Swarm__V1__Volume *after,
                               size_t i);

/** volume_usage_rebind_followers() - a follower has no copy of its own while a writer is bound: bind it to the copy of the
 * writer that was placed last. Without a writer, jobs follow the read-only replicas. @record is being edited. */
void volume_usage_rebind_followers(const struct view *v, Swarm__V1__Volume *record, int64_t now_ns);

#endif
