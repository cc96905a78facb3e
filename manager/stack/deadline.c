/* SPDX-License-Identifier: Apache-2.0
 * deadline.c - how long a pass may go without progress. */
#include "common/base/macro.h"
#include "common/rules/service/update.h"
#include "manager/stack/converter.h"
#include "manager/stack/steps.h"
#include "manager/view/each.h"
#include "manager/view/job/one_off.h"
#include "manager/view/predicates.h"
#include "manager/view/service_labels.h"

/* Beyond what the file says, a node needs a moment to act and to report. */
constexpr int64_t MARGIN_NS = 10 * SW_NS_PER_S;

static int64_t bounded(int64_t ns)
{
    return SW_MAX(SW_MIN(ns, INT64_MAX / 16), 0);
}

/* A change of a service, such as its promotion, is progress too, and an update may pause between its tasks. */
int64_t stack_deadline_ns(const struct stack_step *x, int64_t progress_ns)
{
    const Swarm__V1__StackAttempt *a = x->stack->attempt;
    const Swarm__V1__StackManifest *m = stack_manifest(x->view, x->stack, x->stack->target);
    int64_t since_ns = SW_MAX((int64_t)a->began_ns, progress_ns);
    int64_t pause_ns = 0;

    if (x->now_ns < since_ns + a->patience_ns)
        return since_ns + a->patience_ns;
    for (size_t i = 0; i < m->n_services; i++) {
        const Swarm__V1__StackService *item = stack_service(x->view, m->services[i]);
        const struct view_service *s =
            item != NULL ? view_service_by_name(x->view, item->spec->annotations->name) : NULL;
        const Swarm__V1__UpdateConfig *u = s != NULL ? s->s->spec->update : NULL;

        if (s != NULL && s->s->update_status != NULL)
            since_ns = SW_MAX(since_ns, (int64_t)s->s->meta->updated_ns);
        if (s != NULL)
            since_ns = SW_MAX(since_ns, stack_replicate_progress_ns(x->view, s, x->now_ns));
        if (u != NULL)
            pause_ns =
                SW_MAX(pause_ns, bounded(u->delay_ns) +
                                     (u->monitor_ns != NULL ? bounded(u->monitor_ns->value) : 0));
    }
    return since_ns + a->patience_ns + pause_ns;
}

/* With Docker's defaults, which are those of the node. The leader does not know the health check of an image. */
static int64_t longest_start_ns(const Swarm__V1__HealthConfig *h)
{
    constexpr int64_t default_ns = 30 * SW_NS_PER_S;
    int64_t retries;

    if (h == nullptr)
        return 0;
    retries = h->retries > 0 ? h->retries : 3;
    return bounded(h->start_period_ns) +
           retries *
               SW_MIN(h->interval_ns > 0 ? h->interval_ns : default_ns, INT64_MAX / 16 / retries);
}

static int64_t update_deadline_ns(const Swarm__V1__Service *s)
{
    const Swarm__V1__UpdateStatus *u = s->update_status;
    const struct sw_labels labels = service_labels(s->spec);
    const int64_t limit_ns = sw_update_settings(&labels).deadline_ns;

    return u != nullptr && limit_ns > 0 ? (int64_t)u->started_ns + bounded(limit_ns) : 0;
}

static int64_t granted_until_ns(const struct view_task *t)
{
    const Swarm__V1__TaskSpec *spec = view_task_spec(t, nullptr);
    const Swarm__V1__TaskState state = status_state(t->t);
    int64_t until_ns;

    if (spec == nullptr || status_ended(t->t) || view_task_is_away(t) ||
        one_off_of(t->t) != nullptr)
        return 0;
    if (!status_wanted(t->t))
        return state >= SWARM__V1__TASK_STATE__TASK_STARTING
                   ? (int64_t)t->t->meta->updated_ns +
                         bounded(status_longest_stop_ns(view_task_service(t), spec->container))
                   : 0;
    if (t->service == nullptr || state == SWARM__V1__TASK_STATE__TASK_RUNNING)
        return 0;
    until_ns = update_deadline_ns(t->service->s);
    /* Only the first task counts, or a task that fails again and again would extend the wait without limit. */
    if (state == SWARM__V1__TASK_STATE__TASK_STARTING && status_reason(t->t) == SW_REASON_NONE &&
        (t->t->by_update || t->t->replaces == 0))
        until_ns = SW_MAX(until_ns, (int64_t)t->t->status->timestamp_ns +
                                        longest_start_ns(spec->container->health));
    return until_ns;
}

bool stack_uses_granted_time(const struct stack_step *x)
{
    view_each_task(t, x->view)
    {
        if (stack_owns(x->name, view_task_service(t)) &&
            x->now_ns - MARGIN_NS < granted_until_ns(t))
            return true;
    }
    return false;
}
