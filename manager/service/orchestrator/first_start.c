/* SPDX-License-Identifier: Apache-2.0
 * first_start.c - ends the creation of a service with a deadline (manager/view/update/creation.h).
 *
 * A creation has succeeded when all replicas have run for the monitoring period, or a job is
 * complete. As in an update, that period may end after the deadline. A failure changes only the
 * status: tasks are still scheduled and restarted, and a late success removes the status again. */
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "manager/service/orchestrator/step.h"
#include "manager/view/update/attempt.h"
#include "manager/view/update/creation.h"
#include "proto/pb.h"

/* A deadline that is overdue by more than this has passed without a leader. The service may have
 * worked since then. */
#define OVERDUE_NS (600 * SW_NS_PER_S)

/* Return: since when the slot's task runs; 1 if it has completed and is not restarted; otherwise 0. */
static int64_t slot_started_ns(struct orch_step *x, const struct slot *slot)
{
    SW_CLEANUP(sw_free_ptr) struct entry *e = NULL;
    uint32_t n = slot_entries(x, slot, &e);

    step_spend(x, n);
    if (slot->class == SLOT_ENDED)
        return n > 0 && status_state(e[n - 1].t) == SWARM__V1__TASK_STATE__TASK_COMPLETE;
    for (uint32_t i = 0; i < n; i++) {
        if (slot_task_serves(x, e[i].t))
            return step_is_ahead(x, e[i].t->status->running_ns)
                       ? 1
                       : SW_MAX((int64_t)e[i].t->status->running_ns, 1);
    }
    return 0;
}

/* Return: since when all replicas run; 0 if one does not. */
static int64_t all_started_ns(struct orch_step *x, const struct svc *s)
{
    int64_t latest_ns = 1;

    if (s->n_class[SLOT_LIVE] + s->n_class[SLOT_ENDED] < step_replicas(s) ||
        s->n_progress[PROGRESS_STARTING] > 0 || s->n_progress[PROGRESS_UNPLACED] > 0 ||
        s->n_progress[PROGRESS_ADDED] > 0)
        return 0;
    sw_list_each(l, &s->slots)
    {
        const struct slot *slot = sw_list_entry(l, struct slot, order);
        int64_t at_ns = slot->class != SLOT_VACANT ? slot_started_ns(x, slot) : 1;

        if (at_ns == 0)
            return 0;
        latest_ns = SW_MAX(latest_ns, at_ns);
    }
    return latest_ns;
}

static bool job_is_complete(const struct svc *s)
{
    if (s->mode == SVC_JOB)
        return s->n_class[SLOT_DONE] >= step_replicas(s);
    return s->n_class[SLOT_DONE] > 0 && s->n_class[SLOT_LIVE] + s->n_class[SLOT_ENDED] == 0;
}

/* Return: when the creation succeeds unless a task fails before; 0 if that is not known yet. */
static int64_t success_ns(struct orch_step *x, const struct svc *s)
{
    int64_t started_ns;

    if (svc_is_job(s))
        return job_is_complete(s);
    started_ns = all_started_ns(x, s);
    if (started_ns <= 1)
        return started_ns;
    return step_later(started_ns, update_attempt_monitor_ns(s->msg->spec->update));
}

static void remove_status(struct orch_step *x, const struct svc *s)
{
    pb_free(sw_steal(step_edit_service(x, s)->update_status));
    txn_mark(x->txn);
}

static void enforce_deadline(struct orch_step *x, struct svc *s)
{
    int64_t due_ns =
        step_later((int64_t)s->msg->update_status->started_ns, s->update_settings.deadline_ns);
    /* A task that has started in time may fail at any point of its monitoring period. */
    int64_t last_ns = step_later(due_ns, update_attempt_monitor_ns(s->msg->spec->update));
    char failure[FAILURE_MAX];

    if (s->update_settings.deadline_ns == 0 || x->now_ns - last_ns > OVERDUE_NS) {
        remove_status(x, s);
    } else if (due_ns > x->now_ns) {
        cache_wake_svc(x->o, s, due_ns);
    } else {
        failure_of_deadline(x, s, failure);
        creation_fail(step_edit_service(x, s), failure, x->now_ns);
        txn_mark(x->txn);
    }
}

void first_start_step(struct orch_step *x, struct svc *s)
{
    int64_t at_ns;

    /* With outdated slots, an update takes over. */
    if ((!creation_is_pending(s->msg) && !creation_has_failed(s->msg)) || s->n_outdated > 0 ||
        s->n_progress[PROGRESS_KEPT] > 0)
        return;
    at_ns = success_ns(x, s);
    if (at_ns > x->now_ns)
        cache_wake_svc(x->o, s, at_ns);
    else if (at_ns != 0)
        remove_status(x, s);
    else if (creation_is_pending(s->msg))
        enforce_deadline(x, s);
}
