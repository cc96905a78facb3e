/* SPDX-License-Identifier: Apache-2.0
 * attempt.h - what an unfinished update keeps across further changes of its service
 * (Service.update_attempt): where it began, and the last specification that worked. Pure.
 *
 * A specification has worked if the service was created with it, if the update to it completed
 * within the failure ratio while one of its tasks ran, or if all tasks have it and one has run for
 * the monitoring period.
 * "service rollback" does not use this; as in Docker, it returns to Service.previous_spec.
 *
 * Returned pointers are borrowed from the arguments. */
#ifndef SWARM_MANAGER_VIEW_UPDATE_ATTEMPT_H
#define SWARM_MANAGER_VIEW_UPDATE_ATTEMPT_H

#include "manager/view/view.h"

/** update_attempt_is_stable() - true if all replicas of @s run, and have run for the monitoring period
 * at the wall-clock time @now_ns. */
bool update_attempt_is_stable(const struct view_service *s, uint64_t now_ns);

/** update_attempt_record() - set the attempt of @edit, a copy of @was whose specification, previous
 * specification and version have been set by @change. */
void update_attempt_record(Swarm__V1__Service *edit, const struct view_service *was,
                           const Swarm__V1__SpecChange *change);

/** update_attempt_keep_previous() - after a change from @was to @edit that no user has asked for,
 * let "service rollback" return to the same specification as before. An automatic rollback keeps
 * its target. */
void update_attempt_keep_previous(Swarm__V1__Service *edit, const Swarm__V1__Service *was);

/** update_attempt_close() - call it before a request clears the status of @edit. A completed update
 * or rollback could otherwise be resumed. The rollback target is kept. */
void update_attempt_close(Swarm__V1__Service *edit);

/** update_attempt_abandon() - call it after spec_version of @edit has been incremented to end its
 * update. The rollback target is kept. */
void update_attempt_abandon(Swarm__V1__Service *edit);

/** update_attempt_target() - the specification that an automatic rollback of @s restores, or NULL. */
const Swarm__V1__ServiceSpec *update_attempt_target(const Swarm__V1__Service *s);

/** update_attempt_created() - true if the latest update or rollback of @s created @t. */
bool update_attempt_created(const Swarm__V1__Service *s, const Swarm__V1__Task *t);

/** update_attempt_retries() - true if a failed update of @s is being tried again, and @t had not
 * passed its monitoring period by then. It is replaced even if its specification is current. */
bool update_attempt_retries(const Swarm__V1__Service *s, const Swarm__V1__Task *t);

/** update_attempt_has_failed() - true if the update or rollback of @s is paused by a failure. */
bool update_attempt_has_failed(const Swarm__V1__Service *s);

/** update_attempt_monitor_ns() - the monitoring period that @c, which may be NULL, specifies. */
int64_t update_attempt_monitor_ns(const Swarm__V1__UpdateConfig *c);

#endif
