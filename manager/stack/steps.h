/* SPDX-License-Identifier: Apache-2.0
 * steps.h - what the loop does in each phase of an attempt. Pure.
 *
 * A step changes a copy of the stack's record, and adds the objects that go with that to the same transaction. The
 * store refuses it if a request has replaced the attempt meanwhile, so two revisions are never mixed. */
#ifndef SWARM_MANAGER_STACK_STEPS_H
#define SWARM_MANAGER_STACK_STEPS_H

#include "common/base/time.h"
#include "manager/stack/judge.h"
#include "manager/stack/verdict.h"
#include "manager/stack/writes.h"

constexpr int64_t STACK_NEVER = INT64_MAX; /* as a delay: only a change needs another step */
constexpr size_t STACK_BATCH = 64; /* objects in one transaction; a service is two changes */

struct stack_step {
    const struct stack_writes *writes;
    const struct view *view;
    const char *name;
    Swarm__V1__Stack *stack; /* the copy */
    struct txn *txn;         /* gets no marks */
    int64_t now_ns;
    size_t batch; /* objects, at most */
};

/* ---- step.c ---------------------------------------------------------------------------------- */

/** stack_step_begin() - set x->stack, which is NULL if the stack has no record. The other members must be set. */
void stack_step_begin(struct stack_step *x);
/** stack_step_end() - free x->stack. If the step has changed anything, the record is written, even if that is unchanged, so that the
 * transaction conflicts with a request. */
void stack_step_end(struct stack_step *x);

/* ---- apply.c --------------------------------------------------------------------------------- */

/** stack_apply() - write the next objects of the target revision, and begin VERIFYING after the last.
 * Return: 0; an error, after which the transaction must be discarded. @service is then set to the name of the service
 * that it is about, or to "". */
[[nodiscard]] int stack_apply(struct stack_step *x, const char **service, struct sw_err *err);
/** stack_changes_relations() - true if a service has the name of @spec, but other dependencies or affinities. */
bool stack_changes_relations(const struct view *v, const Swarm__V1__ServiceSpec *spec);

/* ---- removal.c ------------------------------------------------------------------------------- */

/** stack_make_room() - remove services that the target revision lacks, if one of its services takes their volume, port or
 * name. A withdrawal or rollback also keeps the other steps among them from running again. Return: true if there were any. */
bool stack_make_room(struct stack_step *x);
/** stack_will_remove() - true if the target revision of @stack lacks its service @s, so that the pass ends with its removal. */
bool stack_will_remove(const struct view *v, const Swarm__V1__Stack *stack,
                       const Swarm__V1__Service *s);
/** stack_remove_others() - remove the next of those services, each once the tasks of those that depend on it have ended.
 * Return: true if none is left. */
bool stack_remove_others(struct stack_step *x);

/* ---- decide.c -------------------------------------------------------------------------------- */

/** stack_decide() - carry out the verdict on the target revision. @is_overdue: as in struct stack_observations. */
void stack_decide(struct stack_step *x, const struct stack_findings *f, bool is_overdue);
/** stack_service_has_started() - true if a task of @s has started and not ended. */
bool stack_service_has_started(const struct view_service *s);

/* ---- deadline.c ------------------------------------------------------------------------------ */

/** stack_deadline_ns() - when the pass is overdue, if its tasks have last made progress at @progress_ns. */
int64_t stack_deadline_ns(const struct stack_step *x, int64_t progress_ns);
/** stack_uses_granted_time() - true while a task of the stack takes time that its file grants it, as in its grace period.
 * It reads all tasks of the cluster. */
bool stack_uses_granted_time(const struct stack_step *x);

/* ---- completion.c ---------------------------------------------------------------------------- */

/** stack_runs_once() - true for a step, for a job without a schedule, and for a service whose tasks had completed in
 * @restored, which may be NULL. A rollback or withdrawal does not run these. */
bool stack_runs_once(const Swarm__V1__StackService *item, const Swarm__V1__StackRevision *restored);
/** stack_note_completed() - set StackRevision.completed in the target of @edit, the record of the stack @name. */
void stack_note_completed(const struct view *v, const char *name, Swarm__V1__Stack *edit);
/** stack_note_completed_steps() - add to @a the services of @from that have completed, unless @to has them too. */
void stack_note_completed_steps(const struct view *v, const Swarm__V1__StackManifest *from,
                                const Swarm__V1__StackManifest *to, Swarm__V1__StackAttempt *a);
/** stack_service_works() - true if all replicas of @s have its specification, and have completed or, unless @is_step, run. */
bool stack_service_works(const struct view_service *s, bool is_step);
/** stack_service_serves() - likewise for one replica. */
bool stack_service_serves(const struct view_service *s, bool is_step);

/* ---- revision.c ------------------------------------------------------------------------------ */

/** stack_add_revision() - append a revision to the record @s. Return: borrowed from @s. */
Swarm__V1__StackRevision *stack_add_revision(Swarm__V1__Stack *s, uint64_t manifest,
                                             uint64_t fingerprint, int64_t now_ns);
/** stack_take_completed() - add the completed services of @from, which may be NULL, to @to. */
void stack_take_completed(Swarm__V1__StackRevision *to, const Swarm__V1__StackRevision *from);
/** stack_note_previous() - set base_pass, previous and sick of @next, the attempt that is about to replace that of the record @s of
 * the stack @name. @running: the number of the revision that its services have. */
void stack_note_previous(const struct view *v, const char *name, const Swarm__V1__Stack *s,
                         uint64_t running, Swarm__V1__StackAttempt *next);
/** stack_return_target() - the number of the revision that was serving before the last request, if the service @failed worked in it.
 * Otherwise that of the last good one, or 0. */
uint64_t stack_return_target(const Swarm__V1__Stack *s, const char *failed);
/** stack_drop_old_revisions() - remove those from the record @s that are neither recent nor needed. */
void stack_drop_old_revisions(Swarm__V1__Stack *s);

/* ---- collect.c ------------------------------------------------------------------------------- */

#define STACK_ABANDONED_NS                                                                         \
    (3600 * SW_NS_PER_S) /* then no request still needs what it has uploaded */

/** stack_collect() - delete items, members and project files that nothing needs. x->stack may be NULL.
 * Return: true if the stack has no service and nothing is left, so that its record can be deleted. */
bool stack_collect(struct stack_step *x);
/** stack_collect_chunks() - delete some of the chunks that no secret lists. */
void stack_collect_chunks(const struct view *v, struct txn *x);

#endif
