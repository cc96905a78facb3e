/* SPDX-License-Identifier: Apache-2.0
 * tasks.h - what replicated volumes mean for tasks. The orchestrator and the scheduler read the
 * records through this file. Pure. */
#ifndef SWARM_MANAGER_VOLUME_REPLICATED_TASKS_H
#define SWARM_MANAGER_VOLUME_REPLICATED_TASKS_H

#include "common/base/buf.h"
#include "common/base/strs.h"
#include "common/rules/task_status.h"
#include "manager/volume/replicated/record.h"

/** replicated_mounts_any() - true if @spec, which may be NULL, mounts a replicated volume. */
bool replicated_mounts_any(const Swarm__V1__TaskSpec *spec);
/** replicated_mount_name() - the source of @m for a task in @slot, with templates expanded.
 * Return: the name, for sw_free(); NULL if it is invalid or depends on the task or its node. */
char *replicated_mount_name(const Swarm__V1__Mount *m, const Swarm__V1__Annotations *service,
                            const char *service_id, uint64_t slot);
/** replicated_task_volumes() - add the names of the replicated volumes of @t to @out. */
void replicated_task_volumes(const struct view_task *t, struct sw_strs *out);
/** replicated_task_mount() - a mount of @t for the replicated volume @name, borrowed; or NULL. */
const Swarm__V1__Mount *replicated_task_mount(const struct view_task *t, const char *name);

/**
 * replicated_task_node() - where the pending task @t must run
 * @node: set to the key of its volumes' primary; 0 if it has no replicated volume
 * @why:  gets the text for the task's status if it has to wait
 *
 * Return: false if it has to wait.
 */
bool replicated_task_node(const struct view *v, const struct view_task *t, uint64_t *node,
                          struct sw_buf *why);
/** replicated_task_wait() - the same. Return: the code for @why, or SW_REASON_NONE if it need not wait. */
enum sw_task_reason replicated_task_wait(const struct view *v, const struct view_task *t,
                                         uint64_t *node, struct sw_buf *why);
/** replicated_task_is_at_primary() - true if @t has a replicated volume whose primary is its node. Such
 * a task stays on a drained node until the roles are swapped. */
bool replicated_task_is_at_primary(const struct view *v, const struct view_task *t);
/** replicated_task_fails_over() - true if a volume of @t has failed over from @node, and is neither being
 * moved back there nor connected to it. */
bool replicated_task_fails_over(const struct view *v, const struct view_task *t, uint64_t node);
/** replicated_task_needs_image() - true if @t runs and would fail over to @node, which may therefore get its
 * image and the registry credentials for it. */
bool replicated_task_needs_image(const struct view *v, const struct view_task *t, uint64_t node);
/** replicated_task_stop_reason() - why @t must leave its node, for sw_free(); NULL if it may stay. */
char *replicated_task_stop_reason(const struct view *v, const struct view_task *t);
/** replicated_task_is_converted() - true if a volume of @t has another driver now, or is getting one. Only
 * the current specification of its service can then run. */
bool replicated_task_is_converted(const struct view *v, const struct view_task *t);

#endif
