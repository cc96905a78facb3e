/* SPDX-License-Identifier: Apache-2.0
 * object_state.h - the times, names and errors of objects, as they are shown to users. Pure. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_OBJECT_STATE_H
#define SWARM_MANAGER_STATUS_PROBLEMS_OBJECT_STATE_H

#include <jansson.h>

#include "manager/view/view.h"

#define STATE_NAME_MAX  128 /* bytes of names and addresses */
#define STATE_ERROR_MAX 512

/** state_put_int() - set @key of @o to @n, unless @n is 0. */
void state_put_int(json_t *o, const char *key, int64_t n);
/** state_task_ms() - when the task got its state: the leader's clock if it is known. */
int64_t state_task_ms(const Swarm__V1__Task *t);
int64_t state_ms(uint64_t ns);
/** state_task_error(), state_task_exit() - the task's error (borrowed) and exit code; "" and 0 if
 * there is none. A task that was interrupted by a restart of its node has no exit code, and its
 * error says what happened. */
const char *state_task_error(const Swarm__V1__Task *t);
int state_task_exit(const Swarm__V1__Task *t);
/** state_restarts_after_exit_0() - true if @t has exited with 0 and its restart condition asks for a
 * new task even so. That is never so for a job. The limit of attempts is not considered. */
bool state_restarts_after_exit_0(const struct view *v, const Swarm__V1__Task *t);
/** state_has_slot() - true unless @t belongs to a global service or job. The slots of a replicated
 * job are numbered from 0. */
bool state_has_slot(const struct view *v, const Swarm__V1__Task *t);
/** state_restart_policy() - of the task's specification, borrowed; NULL means the defaults. */
const Swarm__V1__RestartPolicy *state_restart_policy(const struct view *v,
                                                     const Swarm__V1__Task *t);
const char *state_service_name(const Swarm__V1__Service *s); /* borrowed */
/** state_is_current() - true if a task with this spec version is up to date with the service. */
bool state_is_current(const Swarm__V1__Service *s, uint64_t version);
/** state_matches_current_spec() - true if the earlier version @old yields the same tasks as @s. */
bool state_matches_current_spec(const Swarm__V1__Service *s,
                                const Swarm__V1__ServiceSpecVersion *old);

#endif
