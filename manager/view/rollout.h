/* SPDX-License-Identifier: Apache-2.0
 * rollout.h - the state of a service that both users' requests and the orchestrator work with:
 * whether it is stopped, whether its update is promoted, and what a rollback would need. Pure.
 * update/attempt.h maintains Service.update_attempt.
 *
 * Arguments called @edit are copies of a stored service that will replace it. */
#ifndef SWARM_MANAGER_VIEW_ROLLOUT_H
#define SWARM_MANAGER_VIEW_ROLLOUT_H

#include "manager/view/revision.h"
#include "manager/view/view.h"

/** rollout_keep_version() - add the current specification of @edit to Service.history, so that its
 * tasks still find it after spec_version has changed. */
void rollout_keep_version(Swarm__V1__Service *edit);

/** rollout_amend() - call it before the leader changes the specification of @edit in a way that replaces no task.
 * The tasks keep theirs, and the rollback target and the state of the last update stay as they are. */
void rollout_amend(Swarm__V1__Service *edit);

/** rollout_record() - call it when the specification of @edit, a copy of @was, has been replaced.
 * It adds @change (copied) to the history, and decides whether the update needs a promotion. A
 * rollback or restart needs none unless an earlier update is unfinished too, and a change that
 * replaces no task leaves that as it was. */
void rollout_record(Swarm__V1__Service *edit, const struct view_service *was,
                    const Swarm__V1__SpecChange *change);

/** rollout_stop() - mark @edit, which is not stopped, as stopped at @now_ns. Unless it is a job, this
 * abandons its update and gives it a new spec_version, by which the orchestrator tells the tasks to
 * end from those after the next start. */
void rollout_stop(Swarm__V1__Service *edit, int64_t now_ns);
/** rollout_start() - undo rollout_stop(). */
void rollout_start(Swarm__V1__Service *edit);

/** rollout_is_active() - true if @s, which may be NULL, has an update or a rollback that is neither paused nor completed. */
bool rollout_is_active(const Swarm__V1__Service *s);
/** rollout_awaits_promotion() - true if the update of @s is paused until it is promoted. */
bool rollout_awaits_promotion(const Swarm__V1__Service *s);
/** rollout_is_unpromoted() - true if @s has an update, in progress or paused for any reason, that
 * may not replace all tasks without a promotion. */
bool rollout_is_unpromoted(const Swarm__V1__Service *s);
/** rollout_promote() - resume the update of @edit, which awaits promotion. The orchestrator then
 * sets its start time again, so the pause does not count towards the deadline. */
void rollout_promote(Swarm__V1__Service *edit);

/** rollout_needs() - true if an unfinished update of @s may have to create tasks of an earlier
 * specification that uses the secret, config or network @key. */
bool rollout_needs(const struct view_service *s, uint64_t key);
/** rollout_can_restore() - true if a rollback of @s may refer to the revision @ref: it is the newest
 * of its secret or config, or the current or previous specification has it. */
bool rollout_can_restore(const struct view *v, const Swarm__V1__Service *s,
                         struct revision_ref ref);
/** rollout_missing() - find a secret, config or network of @t that has been removed, and set @kind.
 * Return: its name or id, borrowed from @t; NULL if all exist. */
const char *rollout_missing(const struct view *v, const Swarm__V1__TaskSpec *t,
                            enum view_kind *kind);

#endif
