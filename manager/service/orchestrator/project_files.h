/* SPDX-License-Identifier: Apache-2.0
 * project_files.h - which files a project volume has, and which tasks may run beside a step that changes them.
 *
 * How it works. Every project mount (common/rules/service/project_files.h) has an archive of its own, so the tasks that
 * share a named volume may disagree. The files of a mount are *current* if its service still has them, and no service
 * of a higher rank mounts an overlapping path. The ranks are, from the highest:
 *
 *   1. a service of the stack's target revision whose files were changed since, except a step that was rolled back
 *   2. a service of that revision
 *   3. any other, such as that of an inactive profile, or of a stack without revisions
 *
 * Among equals with the same path, the one wins whose specification got its files last. Restarts count nowhere. The result
 * is stored in Task.decides_files, and the node installs only those archives.
 *
 * While a step that mounts the volume has not completed, tasks with earlier files never run on the same node as those
 * with the new ones:
 *
 *   pending  A task with earlier files does not start. One with the new files that could start first gets the reason
 *            SW_REASON_FILES_CHANGING, once the step is prepared. The others on its node are then replaced, and it starts
 *            when they have ended. A job, a step or a service of an inactive profile that may exit is not stopped for that, so
 *            everything waits for its end.
 *   failed   Nothing is stopped. The earlier tasks of the revision's services may start again, with their own files.
 *            Those of the lowest rank follow when one of these runs.
 *
 * A withdrawal or rollback restores a step without running it. Until that has ended, services of the lowest rank start only
 * with their own files, or beside a task that has installed the restored ones. While a task of such a step, or of one that the
 * revision lacks, still runs, no task that would replace its files starts or installs anything on its node. */
#ifndef SWARM_MANAGER_SERVICE_ORCHESTRATOR_PROJECT_FILES_H
#define SWARM_MANAGER_SERVICE_ORCHESTRATOR_PROJECT_FILES_H

#include "manager/service/orchestrator/step.h"

/** project_files_note_service() - svc.msg of @s has been set. @before is its previous value or NULL. */
void project_files_note_service(struct orchestrator *o, struct svc *s,
                                const Swarm__V1__Service *before);
/** project_files_note_task() - a task of @s has changed to @after, which is NULL if it was deleted. */
void project_files_note_task(struct orchestrator *o, const struct svc *s,
                             const Swarm__V1__Task *after);
/** project_files_note_stack() - the record of the stack @name has changed. */
void project_files_note_stack(struct orchestrator *o, const char *name);
/** project_files_release() - free svc.files. */
void project_files_release(struct orchestrator *o, struct svc *s);

/** project_files_read_stacks() - apply the changes of stacks, before any slot is evaluated. */
void project_files_read_stacks(struct orch_step *x);
/** project_files_read_step() - if @s is a step, find out whether it has ended. Its slots must have been evaluated. */
void project_files_read_step(struct orch_step *x, struct svc *s);

/** project_files_decide() - bring Task.decides_files of the slot's tasks up to date. */
void project_files_decide(struct slot_eval *v);
/** project_files_replace() - stop the tasks of a replicated or global slot that must not run with the volume's next files.
 * With @may_create, the slot gets a task that waits. That is no restart. */
void project_files_replace(struct slot_eval *v, bool may_create);
/** project_files_await_step() - true if a pending step changes the files of @s, so that no earlier version can start. */
bool project_files_await_step(const struct orch_step *x, const struct svc *s);
/** project_files_hold() - true if @e, which nothing else holds, must not start yet. Its status says why, and its slot is
 * evaluated again when that may have changed. */
bool project_files_hold(struct slot_eval *v, struct entry *e);

#endif
