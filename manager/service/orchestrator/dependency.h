/* SPDX-License-Identifier: Apache-2.0
 * dependency.h - hold the tasks of a service until the services that it depends on are ready.
 *
 * How it works. Every task of a service with the label swarm.depends-on is created with the desired
 * state READY, so its node fetches the image. promote() lets it start when each dependency meets its
 * condition, and until then no running task is stopped for it, unless that one's node is drained or
 * no longer meets the constraints.
 *
 *   started    a container of the dependency has been started
 *   healthy    a task of it is RUNNING now and has passed its health check since its last start,
 *              on a node that has a session with this leader
 *   completed  every replica of its current specification, or of a job's current run, has exited
 *              with status 0
 *
 * A dependency with no replicas meets every condition, and so does a migration that the rollback of a stack
 * has restored (Service.skipped_version), except for the services of the revision that is left. An optional one also
 * does if it does not exist or a task of it has failed. Two kinds of task differ:
 *
 * - A task of a rolling update counts only the dependency's tasks of its current specification, so
 *   that two services which are updated together are updated in order.
 * - A task that replaces one which has run with the same specification waits only for "healthy", and
 *   only for services that exist. Running a job again or removing it does not prevent restarts.
 *
 * The latter rule also applies to a task that starts again after a reboot of its node. Its desired
 * state cannot go back to READY, so the dispatcher sets Task.restart_wait, which is cleared here.
 *
 * While an update waits, a slot that loses its task is restarted with the version that it had. The
 * update's task is removed, and the slot counts as outdated again when the restarted one runs. If a
 * dependency has failed to complete, a new slot gets the version that the service runs. The update
 * fails when the dependency has no attempt left or is rolled back. If that pauses it, it continues
 * once the dependency has completed. A pending step that changes the service's files is an exception: see project_files.h.
 *
 * A new version also waits for the services that its dependencies need to complete, unless they are
 * missing or stopped. Otherwise it would start if the service in between is unchanged or rolled back.
 *
 * The state of a dependency is read from its tasks and cached for the step. A service that waits is
 * linked to the dependency, and its slots are evaluated again when that state changes. */
#ifndef SWARM_MANAGER_SERVICE_ORCHESTRATOR_DEPENDENCY_H
#define SWARM_MANAGER_SERVICE_ORCHESTRATOR_DEPENDENCY_H

#include "common/base/buf.h"
#include "manager/service/orchestrator/step.h"

/** dependency_note_service() - svc.msg of @s has been set. @before is its previous value or NULL. */
void dependency_note_service(struct orchestrator *o, struct svc *s,
                             const Swarm__V1__Service *before);

/** dependency_find_indirect() - apply changed labels to indirect dependents, before any slot is
 * evaluated. */
void dependency_find_indirect(struct orch_step *x);

enum dependency_outcome {
    DEPENDENCY_COMPLETED,
    DEPENDENCY_PENDING,
    DEPENDENCY_FAILED,
    DEPENDENCY_ROLLED_BACK
};

/** dependency_outcome() - the state of all services that must complete before @s is updated. Unless they
 * have, @s is evaluated again when it changes. The last two outcomes set @failure, and are not returned
 * once a task of the current specification has started. */
enum dependency_outcome dependency_outcome(struct orch_step *x, struct svc *s,
                                           char failure[FAILURE_MAX]);

/** dependency_own_outcome() - whether @s itself has completed, or will not without the user. Never DEPENDENCY_ROLLED_BACK. */
enum dependency_outcome dependency_own_outcome(struct orch_step *x, struct svc *s);

/** dependency_is_needed() - true if another service depends on @s. It reads all services. */
bool dependency_is_needed(const struct orch_step *x, const struct svc *s);

/** dependency_release() - free svc.dependencies and unlink svc.dependents, before @s is freed. */
void dependency_release(struct svc *s);

/** dependency_wake_dependents() - @s or its tasks may have changed: check who waits for it. */
void dependency_wake_dependents(struct orch_step *x, struct svc *s);

/** dependency_is_unmet() - true if @e, a task of the slot, has not been started and must wait. The
 * slot is then evaluated again when that may have changed. */
bool dependency_is_unmet(const struct slot_eval *v, const struct entry *e);

/** dependency_holds() - like dependency_is_unmet(), and keep the reason in the task's status up to
 * date. */
bool dependency_holds(struct slot_eval *v, struct entry *e);

/** dependency_keep_version() - if the slot needs a task and the current specification must wait, remove
 * the waiting tasks. Then set slot_eval.kept, or in a new slot create a task. Not for jobs. */
void dependency_keep_version(struct slot_eval *v);

/** dependency_mark_evidence() - keep the task from being reaped which shows that the slot's next
 * start is a restart. */
void dependency_mark_evidence(struct slot_eval *v);

/** dependency_release_restarts() - clear Task.restart_wait of the slot's tasks that need not wait
 * any longer, and keep it up to date for the others. */
void dependency_release_restarts(struct slot_eval *v);

/** dependency_explain() - append to @out what a task of @s waits for, if any does. For
 * manager/status/why. */
void dependency_explain(const struct view *v, const struct view_service *s, int64_t now_ns,
                        struct sw_buf *out);

#endif
