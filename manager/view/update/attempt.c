/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/update/attempt.h"

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/base/time.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/spec_compare.h"
#include "manager/view/spec_history.h"
#include "manager/view/status.h"
#include "proto/pb.h"

#define STATE(x) SWARM__V1__UPDATE_STATUS__STATE__##x

#define DEFAULT_MONITOR_NS (5 * SW_NS_PER_S)
/* One more copy of a larger specification could make the service too large to store. */
#define WORKING_SPEC_MAX_BYTES (128u * 1024)

static Swarm__V1__UpdateStatus__State state_of(const Swarm__V1__Service *s)
{
    return s->update_status != NULL ? s->update_status->state : STATE(UNKNOWN);
}

/* Return: a shallow copy. Without a valid record, it is derived from the update's state. */
static Swarm__V1__UpdateAttempt attempt_of(const Swarm__V1__Service *s)
{
    Swarm__V1__UpdateAttempt derived = SWARM__V1__UPDATE_ATTEMPT__INIT;

    if (s->update_attempt != NULL && s->update_attempt->spec_version == s->spec_version)
        return *s->update_attempt;
    derived.first_version = s->spec_version;
    derived.unverified = state_of(s) == STATE(UPDATING) || state_of(s) == STATE(PAUSED);
    return derived;
}

const Swarm__V1__ServiceSpec *update_attempt_target(const Swarm__V1__Service *s)
{
    const Swarm__V1__ServiceSpec *working = attempt_of(s).working_spec;

    return working != NULL ? working : s->previous_spec;
}

bool update_attempt_created(const Swarm__V1__Service *s, const Swarm__V1__Task *t)
{
    return t->by_update && t->spec_version >= attempt_of(s).first_version;
}

bool update_attempt_has_failed(const Swarm__V1__Service *s)
{
    return (state_of(s) == STATE(PAUSED) || state_of(s) == STATE(ROLLBACK_PAUSED)) &&
           !s->update_status->awaits_promotion;
}

int64_t update_attempt_monitor_ns(const Swarm__V1__UpdateConfig *c)
{
    return c != NULL && c->monitor_ns != NULL ? c->monitor_ns->value : DEFAULT_MONITOR_NS;
}

static bool passed_monitoring(const Swarm__V1__Service *s, const Swarm__V1__Task *t, uint64_t at_ns)
{
    if (t->status == NULL || t->status->running_ns == 0)
        return false;
    if (status_ended(t) && t->status->applied_ns < at_ns)
        at_ns = t->status->applied_ns;
    return (int64_t)(at_ns - t->status->running_ns) >= update_attempt_monitor_ns(s->spec->update);
}

bool update_attempt_retries(const Swarm__V1__Service *s, const Swarm__V1__Task *t)
{
    Swarm__V1__UpdateAttempt a = attempt_of(s);

    /* A service that runs once, such as a migration, must not run again after it has succeeded. */
    return a.retried_ns != 0 && t->spec_version < a.first_version &&
           status_state(t) != SWARM__V1__TASK_STATE__TASK_COMPLETE &&
           !passed_monitoring(s, t, a.retried_ns);
}

bool update_attempt_is_stable(const struct view_service *s, uint64_t now_ns)
{
    const Swarm__V1__ServiceSpec *spec = s->s->spec;
    uint64_t running = 0;

    service_each_task(task, s)
    {
        const Swarm__V1__Task *t = task->t;

        if (!status_wanted(t))
            continue;
        if (status_current_state(t) != SWARM__V1__TASK_STATE__TASK_RUNNING ||
            !passed_monitoring(s->s, t, now_ns))
            return false;
        running++;
    }
    if (mode_is_replicated(spec))
        return running >= spec->replicated->replicas;
    return running > 0;
}

/* ---- recording a change ---------------------------------------------------------------------- */

/* The placement is ignored, because a change of it leaves the tasks that satisfy it running. */
static bool has_current_spec(const struct view_task *t)
{
    const Swarm__V1__ServiceSpec *current = t->service->s->spec;
    const Swarm__V1__EndpointSpec *endpoint = NULL;
    const Swarm__V1__TaskSpec *own = view_task_spec(t, &endpoint);
    Swarm__V1__TaskSpec task;

    if (own == NULL)
        return false;
    task = *own;
    task.placement = current->task->placement;
    return spec_is_current(&task, current) && spec_same_endpoint(endpoint, current->endpoint);
}

/* Return: the time of the last status of the tasks that have run with another specification, or 0. */
static uint64_t other_specs_ended_ns(const struct view_service *s)
{
    uint64_t compared = s->s->spec_version;
    uint64_t ended_ns = 0;
    bool current = true;

    service_each_task(t, s)
    {
        if (t->t->status == NULL || t->t->status->running_ns == 0)
            continue;
        if (t->t->spec_version != compared)
            current = has_current_spec(t);
        compared = t->t->spec_version;
        if (!current)
            ended_ns = SW_MAX(ended_ns, status_ended(t->t) ? t->t->status->applied_ns
                                                           : t->t->meta->updated_ns);
    }
    return ended_ns;
}

/* Return: when @t, which is no longer wanted, was stopped; 0 if it has not run, or has ended by itself. */
static uint64_t stopped_at_ns(const Swarm__V1__Service *s, const Swarm__V1__Task *t)
{
    const bool has_stopped = status_state(t) == SWARM__V1__TASK_STATE__TASK_SHUTDOWN;
    uint64_t at_ns = 0;

    if (has_stopped)
        at_ns = t->status->applied_ns;
    else if (status_state(t) == SWARM__V1__TASK_STATE__TASK_RUNNING)
        at_ns = t->meta->updated_ns;
    if (s->stopped_ns != 0 && s->stopped_ns <= at_ns)
        return s->stopped_ns;
    /* The time of the request is not stored, and the task may have used its whole grace period. */
    if (has_stopped && t->by_update)
        at_ns -= SW_MIN(at_ns, (uint64_t)status_stop_grace_ns(s->spec->task->container));
    return at_ns;
}

/* True if a task ran for the monitoring period while all tasks had the current specification, and was
 * then stopped, as by a drain or "service stop". A task of an update counts only if none of the others
 * has failed, and only from when those had stopped that ran for less than that period. */
static bool stopped_task_shows_success(const struct view_service *s)
{
    const int64_t monitor_ns = update_attempt_monitor_ns(s->s->spec->update);
    const uint64_t since_ns = other_specs_ended_ns(s);
    uint64_t update_since_ns = since_ns;
    uint64_t update_until_ns = 0;
    bool update_failed = false;

    service_each_task(t, s)
    {
        uint64_t until_ns;

        if (status_wanted(t->t))
            continue;
        until_ns = stopped_at_ns(s->s, t->t);
        if (until_ns != 0 && passed_monitoring(s->s, t->t, until_ns)) {
            if (t->t->by_update)
                update_until_ns = SW_MAX(update_until_ns, until_ns);
            else if ((int64_t)(until_ns - since_ns) > monitor_ns)
                return true;
        } else if (t->t->by_update && has_current_spec(t)) {
            update_since_ns = SW_MAX(update_since_ns, t->t->meta->updated_ns);
            update_failed |= task_ended_by_itself(t->t);
        }
    }
    return !update_failed && (int64_t)(update_until_ns - update_since_ns) > monitor_ns;
}

/* True if the newest task of some slot has ended by itself, and so has not been restarted. */
static bool has_failed_slot(const struct view_service *s)
{
    SW_CLEANUP(sw_map_fini) struct sw_map newest = { 0 };
    const struct view_task *last;
    size_t it = 0;

    sw_list_each(l, &s->tasks)
    {
        struct view_task *t = sw_list_entry(l, struct view_task, of_service);
        uint64_t slot = t->t->slot != 0 ? t->t->slot : t->t->node;

        last = sw_map_get(&newest, slot);
        if (t->t->desired < SWARM__V1__TASK_STATE__TASK_REMOVE &&
            (last == NULL || last->o->key < t->o->key))
            sw_map_set(&newest, slot, t);
    }
    while ((last = sw_map_next(&newest, &it)) != NULL) {
        if (task_ended_by_itself(last->t))
            return true;
    }
    return false;
}

/* For a specification whose update did not complete or was not needed, as in a stopped service. */
static bool tasks_show_success(const struct view_service *s, uint64_t now_ns)
{
    uint64_t compared = s->s->spec_version;
    bool passed = false;

    if (update_attempt_has_failed(s->s) && has_failed_slot(s))
        return false;
    service_each_task(t, s)
    {
        if (!status_wanted(t->t))
            continue;
        if (t->t->spec_version != compared && !has_current_spec(t)) {
            /* No update replaces such a task until its node returns. */
            if (mode_is_global(s->s->spec) && t->node != NULL && node_is_down(t->node->n))
                continue;
            return false;
        }
        /* After a failed update, one task may run for a while although the others keep failing. */
        if ((t->t->by_update ||
             (t->t->replaces != 0 && !t->t->moved && update_attempt_has_failed(s->s))) &&
            !passed_monitoring(s->s, t->t, now_ns))
            return false;
        compared = t->t->spec_version;
        passed |= passed_monitoring(s->s, t->t, now_ns);
    }
    return passed || stopped_task_shows_success(s);
}

/* True if a task with the current specification, which may have been stopped since, has run for the
 * monitoring period and has not failed. */
static bool has_run_successfully(const struct view_service *s, uint64_t now_ns)
{
    service_each_task(t, s)
    {
        if (status_state(t->t) != SWARM__V1__TASK_STATE__TASK_FAILED &&
            passed_monitoring(s->s, t->t, now_ns) && has_current_spec(t))
            return true;
    }
    return false;
}

static bool is_unverified(const struct view_service *s, const Swarm__V1__ServiceSpec *next,
                          const Swarm__V1__SpecChange *change)
{
    const Swarm__V1__ServiceSpec *target = update_attempt_target(s->s);

    if (!attempt_of(s->s).unverified || target == NULL)
        return false;
    /* An update interrupts a user's rollback. The restored version is then a better target than the
     * one that the user has rejected, provided that it is known to run. */
    if (change->action != SPEC_ACTION(ROLLBACK) && state_of(s->s) == STATE(ROLLBACK_STARTED) &&
        target == s->s->previous_spec && !spec_same_tasks(s->s->spec, next) &&
        has_run_successfully(s, change->time_ns))
        return false;
    return state_of(s->s) == STATE(UPDATING) || !tasks_show_success(s, change->time_ns);
}

/* Return: UpdateAttempt.working_spec for @edit, whose predecessor @was is unverified; pb_free(). */
static Swarm__V1__ServiceSpec *inherit_target(const Swarm__V1__Service *edit,
                                              const Swarm__V1__Service *was, bool rollback)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *target = pb_clone(update_attempt_target(was));

    /* Scaling is not a part of the update, so it is not undone with it. */
    if (mode_is_replicated(target) &&
        was->spec->replicated->replicas != edit->spec->replicated->replicas &&
        spec_same_but_replicas(was->spec, edit->spec))
        target->replicated->replicas = edit->spec->replicated->replicas;
    /* A rollback keeps even an equal copy, or is_unverified() would take it for the version that the
     * user has rejected. */
    if ((!rollback && pb_equal(target, edit->previous_spec)) ||
        protobuf_c_message_get_packed_size(&target->base) > WORKING_SPEC_MAX_BYTES)
        return NULL;
    return sw_steal(target);
}

/* True if tasks that have failed with the specification of @edit may still exist. */
static bool is_retry(const Swarm__V1__Service *edit, const Swarm__V1__Service *was, bool same_tasks)
{
    if (same_tasks)
        return update_attempt_has_failed(was);
    return (state_of(was) == STATE(ROLLBACK_STARTED) || state_of(was) == STATE(ROLLBACK_PAUSED)) &&
           !spec_same_tasks(update_attempt_target(edit), edit->spec);
}

/* True if the tasks that the update of @was has created still count after a change. */
static bool continues(const Swarm__V1__Service *was, bool same_tasks)
{
    const Swarm__V1__UpdateAttempt a = attempt_of(was);
    const bool may_have_completed = was->repeated_version == was->spec_version &&
                                    a.first_version == was->spec_version && a.retried_ns == 0;

    if (state_of(was) == STATE(UNKNOWN)) /* the orchestrator may not have begun */
        return a.unverified && !may_have_completed;
    return state_of(was) == STATE(UPDATING) ||
           (same_tasks && state_of(was) == STATE(ROLLBACK_STARTED));
}

void update_attempt_record(Swarm__V1__Service *edit, const struct view_service *was,
                           const Swarm__V1__SpecChange *change)
{
    Swarm__V1__UpdateAttempt before = attempt_of(was->s);
    bool same_tasks = spec_same_tasks(was->s->spec, edit->spec);
    Swarm__V1__UpdateAttempt *a;

    pb_free(sw_steal(edit->update_attempt));
    if (edit->job_status != NULL || change->action == SPEC_ACTION(AUTOMATIC_ROLLBACK))
        return;
    a = edit->update_attempt = pb_new(&swarm__v1__update_attempt__descriptor);
    a->spec_version = a->first_version = edit->spec_version;
    a->unverified = !same_tasks;
    if (is_unverified(was, edit->spec, change)) {
        a->unverified = true;
        a->working_spec = inherit_target(edit, was->s, change->action == SPEC_ACTION(ROLLBACK));
    }
    if (change->action == SPEC_ACTION(ROLLBACK) && !same_tasks)
        return;
    if (is_retry(edit, was->s, same_tasks)) {
        a->retried_ns = change->time_ns;
    } else if (continues(was->s, same_tasks)) {
        a->first_version = before.first_version;
        a->retried_ns = same_tasks ? before.retried_ns : 0;
    }
}

void update_attempt_keep_previous(Swarm__V1__Service *edit, const Swarm__V1__Service *was)
{
    Swarm__V1__UpdateAttempt *a = edit->update_attempt;

    if (a == NULL ||
        protobuf_c_message_get_packed_size(&edit->previous_spec->base) > WORKING_SPEC_MAX_BYTES)
        return;
    if (a->working_spec == NULL)
        a->working_spec = sw_steal(edit->previous_spec);
    pb_free(edit->previous_spec);
    edit->previous_spec = was->previous_spec != NULL ? pb_clone(was->previous_spec) : NULL;
    edit->previous_spec_version = was->previous_spec_version;
}

void update_attempt_close(Swarm__V1__Service *edit)
{
    Swarm__V1__UpdateAttempt *a = edit->update_attempt;

    if (state_of(edit) != STATE(COMPLETED) && state_of(edit) != STATE(ROLLBACK_COMPLETED))
        return;
    /* Without a record, the version would be unverified again while a node that has returned is updated. */
    if (a == NULL || a->spec_version != edit->spec_version) {
        pb_free(a);
        a = edit->update_attempt = pb_new(&swarm__v1__update_attempt__descriptor);
    }
    a->spec_version = a->first_version = edit->spec_version;
    a->retried_ns = 0;
}

void update_attempt_abandon(Swarm__V1__Service *edit)
{
    Swarm__V1__UpdateAttempt *a = edit->update_attempt;

    if (a == NULL || a->spec_version + 1 != edit->spec_version)
        return;
    a->spec_version = a->first_version = edit->spec_version;
    a->retried_ns = 0;
}
