/* SPDX-License-Identifier: Apache-2.0
 * update.c - rolling updates and rollbacks (SwarmKit, orchestrator/update).
 *
 * How it works. The progress is not stored. Which slots are still to do is what slot.c found
 * (svc.outdated); which are under way is read from the tasks that the update has created
 * (update_attempt_created()), how far they got from TaskStatus.running_ns and applied_ns. The reaper
 * keeps those tasks while the update runs. So a new leader goes on where the old one stopped.
 *
 *   none --outdated slots--> UPDATING --all done, monitored--> COMPLETED
 *                               |--first tasks done, monitored--> PAUSED --promoted--> UPDATING
 *                               |--failed: pause--> PAUSED --its failed dependency completes--> UPDATING
 *                               \--failed: rollback--> ROLLBACK_STARTED --> ROLLBACK_...
 *
 * An update fails if too many of its tasks or a dependency do, or if it exceeds swarm.update.deadline. With
 * swarm.update.pause-after it is held: until it is promoted, only so many slots get the current
 * specification. These are counted by their tasks' specification, not by Task.by_update, because
 * scaling the service gives it a new version. If none of them finds a node while an outdated slot
 * runs, the two slots exchange their specifications (move_pending_canary()).
 *
 * succeed.c decides how a slot's new task takes over. The old task keeps running until then, so an
 * update to an image that does not exist takes nothing down.
 *
 * A slot is busy, and takes one of `parallelism` places, from the creation of its new task until
 * `delay` after that got to RUNNING or ended. A slot in which nothing runs and whose new task finds
 * no node is not busy, because waiting for it would keep no replica available. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/rules/task_status.h"
#include "manager/service/autoscaler/policy.h"
#include "manager/service/orchestrator/dependency.h"
#include "manager/service/orchestrator/step.h"
#include "manager/service/scheduler/closed_ports.h"
#include "manager/view/each.h"
#include "manager/view/exclusive.h"
#include "manager/view/predicates.h"
#include "manager/view/rollout.h"
#include "manager/view/spec_compare.h"
#include "manager/view/spec_history.h"
#include "manager/view/stack/compose.h"
#include "manager/view/stack/state.h"
#include "manager/view/update/attempt.h"
#include "proto/pb.h"

#define STOP_FIRST_TEXT                                                                            \
    "; stop-first, since the old and the new task do not fit side by side (host-mode port or "     \
    "resources)"

typedef Swarm__V1__UpdateStatus__State update_state; /* a generated name, shortened */

#define STATE(x) SWARM__V1__UPDATE_STATUS__STATE__##x

#define CAUSE_MAX   (128 + FAILURE_MAX)
#define MESSAGE_MAX (256 + CAUSE_MAX)

static update_state state_of(const struct svc *s)
{
    return s->msg->update_status != NULL ? s->msg->update_status->state : STATE(UNKNOWN);
}

bool update_is_active(const struct svc *s)
{
    return s->msg != NULL &&
           (state_of(s) == STATE(UPDATING) || state_of(s) == STATE(ROLLBACK_STARTED));
}

const Swarm__V1__UpdateConfig *update_config(const struct svc *s)
{
    static const Swarm__V1__UpdateConfig defaults = {
        .base = PROTOBUF_C_MESSAGE_INIT(&swarm__v1__update_config__descriptor),
        .parallelism = 1,
    };
    const Swarm__V1__UpdateConfig *c = NULL;

    if (s->msg->spec != NULL)
        c = state_of(s) == STATE(ROLLBACK_STARTED) ? s->msg->spec->rollback : s->msg->spec->update;
    return c != NULL ? c : &defaults;
}

bool update_start_first(const struct svc *s)
{
    return s->msg != NULL && !exclusive_service(s->msg) &&
           update_config(s)->order == SWARM__V1__UPDATE_CONFIG__ORDER__START_FIRST;
}

static int64_t monitor_of(const Swarm__V1__UpdateConfig *c)
{
    int64_t monitor = update_attempt_monitor_ns(c);

    return c->delay_ns >= monitor ? step_later(c->delay_ns, SW_NS_PER_S) : monitor;
}

bool update_is_held(const struct svc *s)
{
    return s->update_settings.pause_after != 0 &&
           s->msg->promoted_version != s->msg->spec_version && state_of(s) != STATE(COMPLETED) &&
           state_of(s) != STATE(ROLLBACK_COMPLETED);
}

/* Return: how many outdated slots the update may still take. */
static uint64_t slots_to_start(const struct svc *s)
{
    uint64_t limit = s->update_settings.pause_after;

    return update_is_held(s) ? SW_MIN(limit - SW_MIN(limit, s->n_current), s->n_outdated)
                             : s->n_outdated;
}

bool update_waits_for(const struct slot_eval *v, const struct entry *e)
{
    return update_is_active(v->svc) && e->clean && update_attempt_created(v->msg, e->t) &&
           (e->t->status == NULL || e->t->status->running_ns == 0);
}

void update_disregard_earlier_attempts(struct slot_eval *v)
{
    bool outdated = false;

    for (struct entry *e = v->e; e < v->e + v->n; e++) {
        if (status_wanted(e->t))
            outdated |= !e->clean;
        else if (outdated && e->t->spec_version != v->msg->spec_version &&
                 !update_attempt_created(v->msg, e->t))
            e->clean = false;
    }
}

/* A drain must not spread a specification that has failed to the replicas that still work. */
static bool leaves_during_failed_update(const struct slot_eval *v, const struct entry *e)
{
    enum view_kind kind;

    return e->leaves && state_of(v->svc) == STATE(PAUSED) &&
           rollout_missing(v->x->view, view_task_spec(e->vt, NULL), &kind) == NULL;
}

uint64_t update_restart_version(struct slot_eval *v, const struct entry *newest)
{
    const struct version *version;

    if (newest == v->kept)
        return newest->t->spec_version;
    if (newest->clean || !(update_is_held(v->svc) || leaves_during_failed_update(v, newest)))
        return 0;
    version = cache_version(v->svc, newest->t->spec_version);
    if (version == NULL || version->relation != RELATION_OUTDATED)
        return 0; /* only the placement differs, and the earlier one would choose the wrong node */
    v->svc->held_step = v->x->o->step;
    return version->version;
}

/* ---- what a slot tells ---------------------------------------------------------------------- */

static bool ended_early(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__Task *t,
                        int64_t monitor_ns)
{
    if (!task_ended_by_itself(t))
        return false; /* running, or stopped because it was told to */
    if (t->status->interrupted && t->desired == SWARM__V1__TASK_STATE__TASK_REMOVE)
        return false; /* see dependency_keep_version() */
    if (status_state(t) == SWARM__V1__TASK_STATE__TASK_COMPLETE && compose_applies(spec) &&
        compose_may_complete(spec) && !compose_must_keep_running(spec, t))
        return false;
    return t->status->running_ns == 0 ||
           t->status->applied_ns <= t->status->running_ns + (uint64_t)monitor_ns;
}

/* Return: when the task reached the state that the update waits for; 0 if it has not yet. The
 * update does not wait for a task whose node is down. */
static int64_t done_at(const struct orch_step *x, const Swarm__V1__Task *t)
{
    uint64_t at = t->meta->created_ns;

    if (task_is_live(t) && !slot_task_serves(x, t) && !slot_node_dead(x, t))
        return 0;
    if (t->status != NULL)
        at = t->status->running_ns != 0 ? t->status->running_ns : SW_MAX(t->status->applied_ns, at);
    return step_is_ahead(x, at) ? 1 : (int64_t)at; /* 1: long ago */
}

/* A slot on a node that is down or drained counts too. Otherwise a specification that brings nodes
 * down would reach all of them without a promotion. */
static bool is_current(const struct slot_eval *v)
{
    bool current = false;

    for (uint32_t i = 0; i < v->n; i++) {
        if (v->e[i].clean && status_wanted(v->e[i].t))
            return true;
        if (v->e[i].t->desired < SWARM__V1__TASK_STATE__TASK_REMOVE)
            current = v->e[i].clean;
    }
    return current;
}

/* A task that is in place does not count: the update has stopped its predecessor. */
static bool is_unplaced(const struct slot_eval *v)
{
    bool stuck = false;

    for (const struct entry *e = v->e; e < v->e + v->n; e++) {
        if (!status_wanted(e->t) || (slot_node_dead(v->x, e->t) && !succeed_is_stuck(e)))
            continue;
        if (!succeed_is_stuck(e) || e->t->in_place)
            return false;
        stuck = true;
    }
    return stuck;
}

/* False if the slot's tasks of the current specification come from scaling, for example, and have
 * never had a node. As a canary, such a slot would keep the update from ever starting a task. */
static bool has_tried_current(const struct slot_eval *v)
{
    for (const struct entry *e = v->e; e < v->e + v->n; e++) {
        if (e->clean && (e->t->by_update || e->t->replaces != 0))
            return true;
    }
    return false;
}

static enum slot_progress progress_of(const struct slot_eval *v)
{
    if (v->kept != NULL)
        return PROGRESS_KEPT;
    if (v->created)
        return PROGRESS_STARTING;
    for (const struct entry *e = v->e; e < v->e + v->n; e++) {
        const Swarm__V1__Task *t = e->t;
        bool restart = t->replaces != 0 && !t->by_update && !t->moved;

        if (!e->clean || !status_wanted(t) || slot_node_dead(v->x, t))
            continue;
        if (v->slot->unplaced)
            return v->slot->current ? PROGRESS_UNPLACED : PROGRESS_ADDED;
        return restart || status_state(t) >= SWARM__V1__TASK_STATE__TASK_RUNNING
                   ? PROGRESS_STARTED
                   : PROGRESS_STARTING;
    }
    return PROGRESS_NONE;
}

/* A slot whose task is failing goes first, so that another bad version costs no further replica. */
void update_enqueue(struct slot_eval *v, const struct entry *newest)
{
    bool failing =
        newest->t->replaces != 0 && !is_unplaced(v) &&
        (!slot_task_serves(v->x, newest->t) || update_attempt_retries(v->msg, newest->t));

    if (failing)
        sw_list_insert_after(&v->svc->outdated, &v->slot->outdated);
    else
        sw_list_push_back(&v->svc->outdated, &v->slot->outdated);
}

/* Such a slot must not lower the ratio of failures. That of a global service is also vacant while its node is away. */
static bool was_removed_without_outcome(const struct slot *slot, const Swarm__V1__Task *last)
{
    return slot->class == SLOT_VACANT && last->desired >= SWARM__V1__TASK_STATE__TASK_REMOVE &&
           slot->failures == 0 && (last->status == NULL || last->status->running_ns == 0);
}

/* True if the early end of @e is left to the verdict on its stack, which counts failures as in a first deploy. A program that cannot be
 * started gets no further try, and a failure action that the file states applies at once. */
static bool gets_another_try(const struct slot_eval *v, const struct entry *e)
{
    const char *action = update_config(v->svc)->failure_action_sent;

    return (action == NULL || *action == '\0') && update_is_active(v->svc) &&
           status_state(e->t) != SWARM__V1__TASK_STATE__TASK_REJECTED &&
           status_reason(e->t) != SW_REASON_NOT_RUNNABLE &&
           stack_awaits_verdict(v->x->view, v->msg) && restart_is_allowed(v, e);
}

void update_measure(struct slot_eval *v)
{
    const Swarm__V1__UpdateConfig *c = update_config(v->svc);
    int64_t monitor = monitor_of(c);
    struct slot *slot = v->slot;
    const Swarm__V1__Task *last = NULL;
    bool replaceable = false; /* a task that this step creates continues the update */
    bool tries_again = false; /* then its restarts count like the tasks of the update */

    slot->unplaced = is_unplaced(v);
    slot->current = is_current(v) && (!slot->unplaced || has_tried_current(v));
    slot->progress = progress_of(v);
    for (uint32_t i = 0; i < v->n; i++) {
        const Swarm__V1__Task *t = v->e[i].t;

        if (!v->e[i].clean || !(tries_again || update_attempt_created(v->msg, t)))
            continue;
        replaceable = !task_ended_by_itself(t) && update_waits_for(v, &v->e[i]);
        if (last == NULL || status_wanted(t) || !status_wanted(last))
            last = t; /* a replacement is dropped if the node of the first task returns */
        if (!ended_early(v->msg->spec, t, monitor))
            continue;
        if (gets_another_try(v, &v->e[i])) {
            tries_again = true;
            continue;
        }
        slot->failures++;
        v->svc->failed_task = SW_MAX(v->svc->failed_task, t->meta->key);
    }
    if (last == NULL || was_removed_without_outcome(slot, last))
        return;
    slot->touched = true;
    slot->done_ns = (v->created && replaceable) || (tries_again && slot->failures == 0 &&
                                                    ended_early(v->msg->spec, last, monitor))
                        ? 0
                        : done_at(v->x, last);
    if (slot->done_ns == 0 && slot->unplaced)
        return;
    /* A restart that keeps the container's files is stop-first by definition, which needs no remark. */
    v->svc->in_place |= last->in_place && update_start_first(v->svc) &&
                        (last->replica == NULL || last->replica->first_task[0] == '\0');
    /* After an early exit, no further replica is replaced until this one has lasted. */
    slot->busy_until_ns = slot->done_ns != 0
                              ? step_later(slot->done_ns, tries_again ? monitor : c->delay_ns)
                              : ORCH_BUSY;
    v->svc->last_done_ns = SW_MAX(v->svc->last_done_ns, slot->done_ns);
    if (slot->busy_until_ns == ORCH_BUSY)
        sw_list_insert_after(&v->svc->busy, &slot->busy);
    else if (slot->busy_until_ns > v->x->now_ns)
        sw_list_push_back(&v->svc->busy, &slot->busy);
}

/* ---- what the service does ------------------------------------------------------------------ */

static Swarm__V1__Service *set_status(struct orch_step *x, struct svc *s, update_state state,
                                      const char *message)
{
    Swarm__V1__Service *edit = step_edit_service(x, s);
    Swarm__V1__UpdateStatus *u;
    if (edit->update_status == NULL)
        edit->update_status = pb_new(&swarm__v1__update_status__descriptor);
    u = edit->update_status;
    pb_set_string(&u->message, message);
    u->state = state;
    u->reason &= SW_UPDATE_DEPENDENCY_ROLLED_BACK; /* the other bits belong to the message */
    if (state == STATE(UPDATING) || state == STATE(ROLLBACK_STARTED)) {
        u->started_ns = (uint64_t)x->now_ns;
        u->completed_ns = 0;
    } else if (state == STATE(COMPLETED) || state == STATE(ROLLBACK_COMPLETED)) {
        u->completed_ns = (uint64_t)x->now_ns;
    }
    txn_mark(x->txn);
    return edit;
}

/* Tells the user that start-first was requested but not possible. */
static void report_in_place(struct orch_step *x, struct svc *s)
{
    const Swarm__V1__UpdateStatus *u = s->msg->update_status;
    Swarm__V1__Service *edit;
    char message[MESSAGE_MAX];

    if (!s->in_place || (u->reason & SW_UPDATE_IN_PLACE) != 0)
        return;
    (void)snprintf(message, sizeof(message), "%s" STOP_FIRST_TEXT, u->message);
    edit = step_edit_service(x, s);
    pb_set_string(&edit->update_status->message, message);
    edit->update_status->reason |= SW_UPDATE_IN_PLACE;
    txn_mark(x->txn);
}

static void keep_in_history(Swarm__V1__Service *s)
{
    for (size_t i = 0; i < s->n_history; i++) {
        if (s->history[i]->spec_version == s->spec_version)
            return;
    }
    rollout_keep_version(s);
}

static Swarm__V1__Service *set_failed(struct orch_step *x, struct svc *s, update_state state,
                                      const char *message, const char *failure, uint32_t reason)
{
    Swarm__V1__Service *edit = set_status(x, s, state, message);

    pb_set_string(&edit->update_status->failure, failure);
    edit->update_status->reason = reason;
    return edit;
}

static void roll_back(struct orch_step *x, struct svc *s, const char *message, const char *failure,
                      uint32_t reason)
{
    Swarm__V1__Service *edit = set_failed(x, s, STATE(ROLLBACK_STARTED), message, failure, reason);
    Swarm__V1__SpecChange change = SWARM__V1__SPEC_CHANGE__INIT;

    closed_ports_roll_back(edit->previous_spec, edit->spec);
    keep_in_history(edit);
    autoscale_keep_count(edit->spec, edit->previous_spec);
    pb_free(edit->spec);
    edit->spec = edit->previous_spec;
    edit->previous_spec = NULL;
    edit->previous_spec_version = 0;
    edit->spec_version++; /* a number of its own: tasks of the failed update must not count again */
    edit->spec_base = s->msg->meta->version;
    change.action = SPEC_ACTION(AUTOMATIC_ROLLBACK);
    change.time_ns = (uint64_t)x->wall_ns;
    change.reason = edit->update_status->message;
    rollout_record(edit, view_service(x->view, s->key), &change);
}

/* A release before 1.9 did not know the target, and may have deleted its revisions. */
static void replace_deleted_revisions(const struct view *v, Swarm__V1__TaskSpec *t)
{
    for (size_t i = 0; i < revision_refs(t); i++) {
        struct revision_ref ref = revision_ref_at(t, i);

        if (revision_find(v, ref.key, ref.number) != NULL)
            continue;
        if (*ref.revision == NULL)
            *ref.revision = pb_new(&swarm__v1__revision__descriptor);
        (*ref.revision)->number = revision_held(view_object(v, ref.key));
    }
}

/* The store accepts an earlier revision of a secret only if the current or previous specification
 * has it, and all managers must agree on that, whatever their release. The target therefore becomes
 * the previous specification in a write of its own, and the next step rolls back to it. */
static void make_target_previous(struct orch_step *x, struct svc *s)
{
    Swarm__V1__Service *edit = step_edit_service(x, s);

    pb_free(edit->previous_spec);
    edit->previous_spec = sw_steal(edit->update_attempt->working_spec);
    replace_deleted_revisions(x->view, edit->previous_spec->task);
    edit->previous_spec_version = 0;
    txn_mark(x->txn);
}

/* Rolls back or pauses. @cause completes "due to"; @failure and @reason are for UpdateStatus. */
static void fail(struct orch_step *x, struct svc *s, const char *cause, const char *failure,
                 uint32_t reason)
{
    const Swarm__V1__ServiceSpec *target = update_attempt_target(s->msg);
    bool rolling_back = state_of(s) == STATE(ROLLBACK_STARTED);
    bool wants_rollback =
        update_config(s)->failure_action == SWARM__V1__UPDATE_CONFIG__FAILURE_ACTION__ROLLBACK;
    char message[MESSAGE_MAX];

    /* A rollback to the same specification would replace no task and be reported as completed. */
    if (wants_rollback && !rolling_back && target != NULL &&
        !spec_same_but_replicas(target, s->msg->spec)) {
        enum view_kind kind;
        const char *missing = rollout_missing(x->view, target->task, &kind);

        if (missing == NULL && target != s->msg->previous_spec) {
            make_target_previous(x, s);
            return;
        }
        if (missing == NULL) {
            (void)snprintf(message, sizeof(message), "update rolled back due to %s", cause);
            roll_back(x, s, message, failure, reason);
            return;
        }
        (void)snprintf(message, sizeof(message),
                       "update paused due to %s; it cannot be rolled back because %s %.100s has "
                       "been removed",
                       cause, view_kind_name(kind), missing);
    } else {
        (void)snprintf(message, sizeof(message), "%s paused due to %s",
                       wants_rollback && rolling_back ? "rollback" : "update", cause);
    }
    (void)set_failed(x, s, rolling_back ? STATE(ROLLBACK_PAUSED) : STATE(PAUSED), message, failure,
                     reason);
}

/* A rollback has no deadline: pausing it would leave the failed specification running.
 * Return: true if the update has failed. */
static bool enforce_deadline(struct orch_step *x, struct svc *s)
{
    int64_t deadline_ns = s->update_settings.deadline_ns;
    char duration[SW_DURATION_MAX];
    char failure[FAILURE_MAX];
    char cause[128];
    int64_t due_ns;

    if (deadline_ns == 0 || state_of(s) != STATE(UPDATING) ||
        s->msg->update_status->started_ns == 0)
        return false;
    due_ns = step_later((int64_t)s->msg->update_status->started_ns, deadline_ns);
    if (due_ns > x->now_ns) {
        cache_wake_svc(x->o, s, due_ns);
        return false;
    }
    sw_duration_format(deadline_ns, duration);
    (void)snprintf(cause, sizeof(cause), "its deadline of %s", duration);
    failure_of_deadline(x, s, failure);
    fail(x, s, cause, failure, 0);
    return true;
}

/* Return: true if the update has failed. */
static bool fail_with_dependency(struct orch_step *x, struct svc *s)
{
    enum dependency_outcome outcome;
    char failure[FAILURE_MAX];
    char cause[CAUSE_MAX];

    if (state_of(s) != STATE(UPDATING) ||
        update_config(s)->failure_action == SWARM__V1__UPDATE_CONFIG__FAILURE_ACTION__CONTINUE)
        return false;
    outcome = dependency_outcome(x, s, failure);
    if (outcome < DEPENDENCY_FAILED)
        return false;
    (void)snprintf(cause, sizeof(cause), "a dependency: %s", failure);
    fail(x, s, cause, failure,
         SW_UPDATE_BY_DEPENDENCY |
             (outcome == DEPENDENCY_ROLLED_BACK ? SW_UPDATE_DEPENDENCY_ROLLED_BACK : 0));
    return true;
}

static void resume_after_dependency(struct orch_step *x, struct svc *s)
{
    char failure[FAILURE_MAX];

    if ((s->msg->update_status->reason & SW_UPDATE_BY_DEPENDENCY) != 0 &&
        dependency_outcome(x, s, failure) == DEPENDENCY_COMPLETED)
        (void)set_failed(x, s, STATE(UPDATING), "update in progress", "", 0);
}

static bool exceeds_failure_ratio(const struct svc *s)
{
    unsigned slots = s->n_touched + s->n_outdated;

    return s->n_failures > 0 && slots > 0 &&
           (double)s->n_failures / (double)slots > update_config(s)->max_failure_ratio;
}

static bool too_many_failures(const struct svc *s)
{
    return update_config(s)->failure_action != SWARM__V1__UPDATE_CONFIG__FAILURE_ACTION__CONTINUE &&
           exceeds_failure_ratio(s);
}

/* Return: the task that the new one replaces: the running one, or else the newest. */
static const struct entry *predecessor(const struct entry *e, uint32_t n)
{
    const struct entry *old = NULL;

    for (uint32_t i = 0; i < n; i++) {
        if (e[i].t->desired >= SWARM__V1__TASK_STATE__TASK_REMOVE)
            continue;
        if (old == NULL || !status_wanted(old->t) ||
            (status_wanted(e[i].t) && slot_is_better(&e[i], old)))
            old = &e[i];
    }
    return old;
}

static void start_slot(struct orch_step *x, struct slot *slot)
{
    SW_CLEANUP(sw_free_ptr) struct entry *e = NULL;
    struct svc *s = slot->svc;
    uint32_t n = slot_entries(x, slot, &e);
    const struct entry *old = predecessor(e, n);
    struct task_plan plan = { .slot = slot->id, .desired = slot_running(s), .by_update = true };

    sw_list_del(&slot->outdated);
    s->n_outdated--;
    if (old == NULL) { /* this step has deleted its last task */
        cache_dirty_slot(x->o, slot);
        return;
    }
    plan.replaces = old->vt->o->key;
    for (uint32_t i = 0; i < n; i++) {
        /* The scheduler may assign such a task in this same round. */
        bool unassigned =
            status_wanted(e[i].t) && status_state(e[i].t) < SWARM__V1__TASK_STATE__TASK_ASSIGNED;

        if (unassigned || !slot_is_over(x, e[i].t) || succeed_may_return(x, s, &e[i]))
            plan.desired = SWARM__V1__TASK_STATE__TASK_READY;
    }
    task_create(x, s, &plan);
    txn_mark(x->txn);

    s->n_touched += !slot->touched;
    slot->touched = true;
    slot->done_ns = 0;
    slot->busy_until_ns = ORCH_BUSY;
    sw_list_del(&slot->busy);
    sw_list_insert_after(&s->busy, &slot->busy);
}

/* True if the new task of some slot is not running yet, whoever created it. Tasks without a node
 * are waited for only until another one has shown that the specification can run. A pause for a
 * promotion waits only for those that are canaries. */
static bool is_unfinished(const struct svc *s)
{
    bool unplaced = s->n_progress[PROGRESS_UNPLACED] > 0 ||
                    (s->n_progress[PROGRESS_ADDED] > 0 && s->n_outdated == 0);

    if (s->n_progress[PROGRESS_STARTING] > 0 || s->n_progress[PROGRESS_KEPT] > 0 ||
        (unplaced && s->n_progress[PROGRESS_STARTED] == 0))
        return true;
    return !sw_list_empty(&s->busy) &&
           sw_list_entry(s->busy.next, struct slot, busy)->busy_until_ns == ORCH_BUSY;
}

static uint64_t count_busy(struct orch_step *x, struct svc *s)
{
    uint64_t n = 0;

    sw_list_each_safe(l, &s->busy)
    {
        struct slot *slot = sw_list_entry(l, struct slot, busy);

        if (slot->busy_until_ns <= x->now_ns) {
            sw_list_del(l);
            continue;
        }
        n++;
        if (slot->busy_until_ns != ORCH_BUSY)
            cache_wake_svc(x->o, s, slot->busy_until_ns);
    }
    step_spend(x, n);
    return n + drain_count_starting(x, s);
}

static void pause_for_promotion(struct orch_step *x, struct svc *s)
{
    bool rolling = state_of(s) == STATE(ROLLBACK_STARTED);
    Swarm__V1__Service *edit;
    char message[128];

    (void)snprintf(message, sizeof(message),
                   "update paused after %u of %u tasks until it is promoted", s->n_current,
                   s->n_current + s->n_outdated);
    edit = set_status(x, s, rolling ? STATE(ROLLBACK_PAUSED) : STATE(PAUSED), message);
    edit->update_status->awaits_promotion = true;
}

/* False if the update has created no task, or if all of them have failed, stopped or lost their node. */
static bool has_serving_task(const struct orch_step *x, struct svc *s)
{
    const struct view_service *vs = view_service(x->view, s->key);

    service_each_task(vt, vs)
    {
        if (update_attempt_created(s->msg, vt->t) && slot_task_serves(x, vt->t) &&
            relation_is_clean(x, s, vt))
            return true;
    }
    return false;
}

/* A task that has completed and is not restarted cannot fail any more. */
static bool has_only_completed_tasks(const struct orch_step *x, const struct svc *s)
{
    const Swarm__V1__RestartPolicy *restart = s->msg->spec->task->restart;

    if (restart == NULL || restart->condition == SWARM__V1__RESTART_POLICY__CONDITION__ANY)
        return false;
    service_each_task(t, view_service(x->view, s->key))
    {
        if (update_attempt_created(s->msg, t->t) &&
            (status_state(t->t) != SWARM__V1__TASK_STATE__TASK_COMPLETE ||
             t->t->status->interrupted))
            return false;
    }
    return true;
}

/* The update has taken all the slots that it may, and waits for none of their tasks to start. */
static void finish(struct orch_step *x, struct svc *s)
{
    bool rolling = state_of(s) == STATE(ROLLBACK_STARTED);
    Swarm__V1__Service *edit;
    char message[256];
    int64_t at = step_later(s->last_done_ns, monitor_of(update_config(s)));

    if (s->held_step == x->o->step)
        return; /* that slot counts as outdated again once its new task is stored */
    if (s->n_touched > 0 && at > x->now_ns && !has_only_completed_tasks(x, s)) {
        cache_wake_svc(x->o, s, at);
        return;
    }
    if (s->n_outdated > 0) {
        pause_for_promotion(x, s);
        return;
    }
    (void)snprintf(message, sizeof(message), "%s completed%s", rolling ? "rollback" : "update",
                   s->in_place ? STOP_FIRST_TEXT : "");
    edit = set_status(x, s, rolling ? STATE(ROLLBACK_COMPLETED) : STATE(COMPLETED), message);
    if (s->in_place)
        edit->update_status->reason |= SW_UPDATE_IN_PLACE;
    /* Completion alone does not show that the specification works. */
    if (!exceeds_failure_ratio(s) && has_serving_task(x, s))
        pb_free(sw_steal(edit->update_attempt));
}

/* A canary should run, so it is not put into a slot that has no node if there is another. */
static struct slot *next_slot(struct orch_step *x, struct svc *s)
{
    sw_list_each(l, &s->outdated)
    {
        struct slot *slot = sw_list_entry(l, struct slot, outdated);

        if (!slot->unplaced || !update_is_held(s))
            return slot;
        step_spend(x, 1);
    }
    return sw_list_entry(s->outdated.next, struct slot, outdated);
}

static void start_slots(struct orch_step *x, struct svc *s)
{
    uint64_t places = update_config(s)->parallelism;
    uint64_t left = slots_to_start(s);
    uint64_t busy = places != 0 && left > 0 ? count_busy(x, s) : 0;

    for (; left > 0 && (places == 0 || busy < places) && step_may_change(x); left--, busy++)
        start_slot(x, next_slot(x, s));
    if (left > 0 && !step_may_change(x))
        cache_dirty_svc(x->o, s);
}

/* Return: an outdated slot whose task serves, and that task's version in @version; or NULL. */
static struct slot *find_serving_slot(struct orch_step *x, struct svc *s, uint64_t *version)
{
    sw_list_each(l, &s->outdated)
    {
        SW_CLEANUP(sw_free_ptr) struct entry *e = NULL;
        struct slot *slot = sw_list_entry(l, struct slot, outdated);
        uint32_t n = slot->unplaced ? 0 : slot_entries(x, slot, &e);
        const struct entry *old = predecessor(e, n);
        const struct version *v = old != NULL ? cache_version(s, old->t->spec_version) : NULL;
        enum view_kind kind;

        step_spend(x, 1);
        /* It must be possible to create a task of that version; see update_restart_version(). */
        if (v != NULL && v->relation == RELATION_OUTDATED && slot_task_serves(x, old->t) &&
            rollout_missing(x->view, view_task_spec(old->vt, NULL), &kind) == NULL) {
            *version = v->version;
            return slot;
        }
    }
    return NULL;
}

/* Replaces the canary of @slot with a task of the earlier @version.
 * Return: false if the slot must keep its canary. */
static bool revert_canary(struct orch_step *x, struct slot *slot, uint64_t version)
{
    SW_CLEANUP(sw_free_ptr) struct entry *e = NULL;
    uint32_t n = slot_entries(x, slot, &e);
    struct entry *canary = n > 0 ? &e[n - 1] : NULL;
    struct task_plan plan = { .slot = slot->id,
                              .spec_version = version,
                              .desired = SWARM__V1__TASK_STATE__TASK_READY,
                              .moved = true };

    if (canary == NULL || !status_wanted(canary->t) || !succeed_is_stuck(canary) ||
        slot_node_lost(x, canary->t))
        return false;
    for (const struct entry *old = e; old < canary; old++) {
        if (relation_is_clean(x, slot->svc, old->vt) &&
            (status_wanted(old->t) || update_attempt_created(slot->svc->msg, old->t)))
            return false; /* the specification has reached a node; see is_current() */
        if (old->vt->o->key == canary->t->replaces && task_ended_by_itself(old->t))
            return false; /* the new task would bypass the restart policy */
    }
    plan.replaces = canary->t->replaces;
    task_create(x, slot->svc, &plan);
    slot_desire(x, canary, SWARM__V1__TASK_STATE__TASK_SHUTDOWN);
    return true;
}

/* A canary that was chosen while no replica ran may never get a node, because an outdated task whose
 * node has returned holds the resources. An additional canary would exceed swarm.update.pause-after
 * once both have a node, so the first one is reverted in the same transaction. */
static void move_pending_canary(struct orch_step *x, struct svc *s)
{
    uint64_t version = 0;
    struct slot *target;

    if (s->n_progress[PROGRESS_UNPLACED] == 0 || s->n_progress[PROGRESS_STARTING] > 0 ||
        s->n_progress[PROGRESS_STARTED] > 0 || s->n_progress[PROGRESS_KEPT] > 0 ||
        count_busy(x, s) > 0)
        return;
    target = find_serving_slot(x, s, &version);
    if (target == NULL)
        return;
    sw_list_each(l, &s->slots)
    {
        struct slot *slot = sw_list_entry(l, struct slot, order);

        step_spend(x, 1);
        if (slot->progress == PROGRESS_UNPLACED && revert_canary(x, slot, version)) {
            start_slot(x, target);
            return;
        }
    }
}

void update_step(struct orch_step *x, struct svc *s)
{
    update_state state = state_of(s);
    bool active = update_is_active(s);
    /* A change of the placement clears the status, but may keep tasks that are being monitored. */
    bool resumes = state == STATE(UNKNOWN) && s->n_touched > 0 && s->msg->update_attempt != NULL &&
                   s->msg->update_attempt->first_version != s->msg->update_attempt->spec_version;

    if (s->mode != SVC_REPLICATED && s->mode != SVC_GLOBAL) {
        /* A job has no rolling update: its next run uses the restored specification. */
        if (state == STATE(ROLLBACK_STARTED))
            (void)set_status(x, s, STATE(ROLLBACK_COMPLETED), "rollback completed");
        return;
    }
    if (state == STATE(PAUSED))
        resume_after_dependency(x, s);
    if (state == STATE(PAUSED) || state == STATE(ROLLBACK_PAUSED) ||
        (!active && !resumes && s->n_outdated == 0 && s->n_progress[PROGRESS_KEPT] == 0))
        return;
    if (active && too_many_failures(s)) {
        const struct view_object *o = view_object(x->view, s->failed_task);
        char failure[FAILURE_MAX];
        char cause[CAUSE_MAX];

        failure_of_task(o != NULL ? o->msg : NULL, failure);
        (void)snprintf(cause, sizeof(cause), "failure or early termination of task %s: %s",
                       o != NULL ? o->id : "", failure);
        fail(x, s, cause, failure, 0);
        return;
    }
    if (active)
        report_in_place(x, s);
    if (state == STATE(UNKNOWN))
        (void)set_status(x, s, STATE(UPDATING), "update in progress");
    else if (active && s->msg->update_status->started_ns == 0) /* see rollout_promote() */
        (void)set_failed(x, s, state, s->msg->update_status->message,
                         s->msg->update_status->failure, s->msg->update_status->reason);
    if (active && slots_to_start(s) == 0 && !is_unfinished(s)) {
        finish(x, s);
        return;
    }
    if (fail_with_dependency(x, s) || enforce_deadline(x, s))
        return;
    if (slots_to_start(s) > 0)
        start_slots(x, s);
    else if (active)
        move_pending_canary(x, s);
}
