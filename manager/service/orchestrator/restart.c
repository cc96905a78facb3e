/* SPDX-License-Identifier: Apache-2.0
 * restart.c - the restart supervisor (SwarmKit, orchestrator/restart).
 *
 * The number of restarts of a slot is derived from its tasks. It counts those with the same
 * specification that replace a task which exited by itself, except those that an update created.
 * The reaper keeps enough of them. */
#include "common/base/time.h"
#include "manager/service/orchestrator/step.h"
#include "manager/view/exclusive.h"
#include "manager/view/predicates.h"
#include "manager/view/spec_history.h"
#include "manager/view/stack/compose.h"

#define BACKOFF_MIN_NS (100 * SW_NS_PER_MS) /* a restart delay of 0 could not be doubled */

static const Swarm__V1__RestartPolicy *policy_of(const struct entry *e)
{
    static const Swarm__V1__RestartPolicy defaults = SWARM__V1__RESTART_POLICY__INIT;
    const Swarm__V1__TaskSpec *spec = view_task_spec(e->vt, NULL);

    return spec != NULL && spec->restart != NULL ? spec->restart : &defaults;
}

/* A task that lost its node did not end: it is given up now. Its status is from when it started. */
static uint64_t ended_at(const struct slot_eval *v, const Swarm__V1__Task *t)
{
    if (t->status == NULL || !status_ended(t))
        return (uint64_t)v->x->now_ns;
    return t->status->applied_ns != 0 ? t->status->applied_ns : t->status->timestamp_ns;
}

static int64_t ran_ns(const struct slot_eval *v, const Swarm__V1__Task *t)
{
    uint64_t since = t->status != NULL ? t->status->running_ns : 0;
    uint64_t until = ended_at(v, t);

    return since != 0 && until > since ? (int64_t)(until - since) : 0;
}

/* The window measures only time during which a task ran. Restart delays and waiting for an image or
 * a node are excluded. Otherwise, with a delay longer than the window, a task that always fails
 * would be restarted forever. */
static uint64_t restarts_so_far(const struct slot_eval *v, const struct entry *last,
                                int64_t window_ns)
{
    int64_t ran = 0;
    uint64_t n = 0;

    for (uint32_t i = v->n; i-- > 0;) {
        const Swarm__V1__Task *t = v->e[i].t;

        if (t->spec_version != last->t->spec_version || t->job_iteration != last->t->job_iteration)
            continue;
        ran = step_later(ran, ran_ns(v, t));
        if (window_ns > 0 && ran >= window_ns)
            break;
        n += t->replaces != 0 && !t->by_update && !t->moved;
    }
    return n;
}

/* An exclusive task without a lease has been stopped, even if its node cannot report that. The task of
 * a job may have completed first, so only the report counts for it. */
static bool lost_its_lease(const struct entry *e, bool job)
{
    if (task_ended_by_itself(e->t) || !exclusive_task(e->vt))
        return false;
    return e->t->status->lease_expired || (!job && e->t->lease == NULL);
}

/* True if @e may have been stopped for a step with the files of the last deploy (project_files.h). */
static bool has_made_way(const struct slot_eval *v, const struct entry *e)
{
    const Swarm__V1__SpecHistoryEntry *deploy = spec_history_origin(v->msg, UINT64_MAX);

    return v->svc->files != NULL && deploy != NULL &&
           status_state(e->t) == SWARM__V1__TASK_STATE__TASK_SHUTDOWN &&
           e->t->status->applied_ns >= deploy->change->time_ns;
}

bool restart_is_allowed(const struct slot_eval *v, const struct entry *newest)
{
    const Swarm__V1__RestartPolicy *p = policy_of(newest);
    bool job = svc_is_job(v->svc);
    bool completed = status_state(newest->t) == SWARM__V1__TASK_STATE__TASK_COMPLETE;
    /* Adding or removing the default policy leaves a task clean. */
    const Swarm__V1__TaskSpec *spec =
        newest->clean ? v->msg->spec->task : view_task_spec(newest->vt, NULL);

    if (p->condition == SWARM__V1__RESTART_POLICY__CONDITION__NONE)
        return lost_its_lease(newest, job) || (newest == v->kept && has_made_way(v, newest)) ||
               compose_replaces(v->msg->spec, newest->t);
    if (completed && (job || p->condition == SWARM__V1__RESTART_POLICY__CONDITION__ON_FAILURE ||
                      compose_ends_on_success(v->msg->spec, spec)))
        return false;
    return p->max_attempts == 0 || !task_ended_by_itself(newest->t) ||
           restarts_so_far(v, newest, p->window_ns) < p->max_attempts;
}

/* Exponential backoff. The reaper keeps too few tasks to count the failures, so the delay follows
 * from the one that @ended itself had. */
static int64_t back_off(const struct slot_eval *v, const Swarm__V1__Task *ended, int64_t initial_ns)
{
    const struct sw_restart_settings *settings = &v->svc->restart_settings;
    int64_t last_ns = (int64_t)ended->start_after_ns - (int64_t)ended->meta->created_ns;

    if (settings->max_delay_ns == 0)
        return initial_ns;
    initial_ns = SW_MAX(initial_ns, BACKOFF_MIN_NS);
    if (last_ns <= 0 || ran_ns(v, ended) >= settings->reset_after_ns)
        return initial_ns;
    return SW_MAX(initial_ns, SW_MIN(step_later(last_ns, last_ns), settings->max_delay_ns));
}

/* The delay keeps a failing task from being restarted in a tight loop; a lost node is not the
 * task's fault and costs no delay. */
static int64_t delay_of(const struct slot_eval *v, const struct entry *e)
{
    const Swarm__V1__RestartPolicy *p = policy_of(e);

    if (!task_ended_by_itself(e->t) || slot_node_lost(v->x, e->t))
        return 0;
    return back_off(v, e->t, p->delay_ns != NULL ? p->delay_ns->value : ORCH_RESTART_DELAY_NS);
}

static bool all_over(const struct slot_eval *v)
{
    for (uint32_t i = 0; i < v->n; i++) {
        if (!slot_is_over(v->x, v->e[i].t) || succeed_may_return(v->x, v->svc, &v->e[i]))
            return false;
    }
    return true;
}

bool restart_is_return(const struct slot_eval *v, const struct entry *newest)
{
    return svc_is_global(v->svc) && !task_ended_by_itself(newest->t);
}

void restart_or_end(struct slot_eval *v, const struct entry *newest, const struct entry *beside)
{
    int64_t delay = delay_of(v, newest);
    bool returning = restart_is_return(v, newest);
    uint64_t before = beside != NULL ? beside->vt->o->key : newest->vt->o->key;
    struct task_plan plan = {
        .replaces = returning ? 0 : before,
        .start_after_ns = delay > 0 ? step_later(v->x->now_ns, delay) : 0,
        .desired =
            delay > 0 || !all_over(v) ? SWARM__V1__TASK_STATE__TASK_READY : slot_running(v->svc),
        .moved = !task_ended_by_itself(newest->t),
    };

    if (returning ? !slot_is_over(v->x, newest->t) : !restart_is_allowed(v, newest))
        return;
    plan.spec_version = update_restart_version(v, newest);
    plan.by_update = plan.moved && !returning && update_waits_for(v, newest);
    slot_create_task(v, plan);
}
