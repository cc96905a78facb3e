/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/waits.h"

#include "common/base/macro.h"
#include "common/rules/service/depends_on.h"
#include "common/rules/task_status.h"
#include "manager/status/problems/nodes.h"
#include "manager/status/problems/object_state.h"
#include "manager/view/predicates.h"
#include "manager/view/service_labels.h"
#include "manager/view/status.h"

#define MINUTE_MS 60000

bool waits_has_reason(const Swarm__V1__Task *t)
{
    return t != NULL && status_wanted(t) &&
           status_current_state(t) < SWARM__V1__TASK_STATE__TASK_RUNNING &&
           state_task_error(t)[0] != '\0';
}

int64_t waits_since_ms(const Swarm__V1__Task *t)
{
    /* A task that starts again after a reboot of its node may have been created long ago. */
    return t->status->restarting ? state_task_ms(t) : state_ms(t->meta->created_ns);
}

static bool has_stopped_dependency(const struct view *v, const Swarm__V1__Task *t)
{
    const struct view_service *s = view_service(v, t->service);
    struct sw_dependencies all;
    struct sw_label_err ignored;
    struct sw_labels labels;

    if (s == NULL)
        return false;
    labels = service_labels(s->s->spec);
    if (sw_dependencies_parse(&labels, &all, &ignored) < 0)
        return false;
    for (size_t i = 0; i < all.n; i++) {
        const struct view_object *o = view_by_name(v, VIEW_SERVICE, all.v[i].service);

        if (o != NULL && view_as_service(o)->s->stopped_ns != 0)
            return true;
    }
    return false;
}

static int64_t wait_limit_ms(const struct view *v, const Swarm__V1__Task *t)
{
    static const int64_t limits_ms[] = { [SW_WAIT_UNPLANNED] = WAITS_DEFAULT_MS,
                                         [SW_WAIT_SHORT] = WAITS_MISSING_MS,
                                         [SW_WAIT_PLANNED] = WAITS_PLANNED_MS };
    const enum sw_task_reason reason = status_reason(t);
    const struct view_task *old = view_task(v, t->replaces);
    const bool may_run = old != NULL && !status_ended(old->t);

    /* It fits on no node until the task that it replaces has released its resources. */
    if (may_run && t->in_place && !view_task_is_away(old) &&
        status_state(t) == SWARM__V1__TASK_STATE__TASK_PENDING)
        return WAITS_PLANNED_MS;
    /* There is no lease that could expire, so the wait lasts until that node returns or is removed. */
    if (may_run && reason == SW_REASON_LEASE && view_task_is_away(old) && old->t->lease == NULL)
        return WAITS_DEFAULT_MS;
    if (sw_reason_is_dependency(reason) && has_stopped_dependency(v, t))
        return WAITS_MISSING_MS;
    return limits_ms[sw_reason_info(reason)->wait];
}

int64_t waits_due_ms(const struct view *v, const Swarm__V1__Task *t, int64_t now_ms)
{
    const int64_t limit_ms = wait_limit_ms(v, t);

    /* The leader's clock was set back, so the duration is unknown. A planned wait may just have begun. */
    if (limit_ms == WAITS_DEFAULT_MS && waits_since_ms(t) > now_ms + MINUTE_MS)
        return now_ms;
    return waits_since_ms(t) + limit_ms;
}

bool waits_has_no_reason(const struct view *v, const Swarm__V1__Task *t)
{
    const struct view_node *n = view_node(v, t->node);

    return status_wanted(t) && t->desired >= SWARM__V1__TASK_STATE__TASK_RUNNING &&
           status_current_state(t) < SWARM__V1__TASK_STATE__TASK_RUNNING &&
           state_task_error(t)[0] == '\0' && view_service(v, t->service) != NULL &&
           (n == NULL || !node_is_down(n->n));
}

int64_t waits_start_ms(const Swarm__V1__Task *t)
{
    /* The time of its status, because it may have had a reason to wait until then. */
    return SW_MAX(state_task_ms(t), state_ms(t->start_after_ns));
}

int64_t waits_start_period_ms(const struct view *v, const Swarm__V1__Task *t)
{
    const struct view_task *vt = view_task(v, t->meta->key);
    const Swarm__V1__TaskSpec *spec = vt != NULL ? view_task_spec(vt, NULL) : NULL;

    if (spec == NULL || spec->container == NULL || spec->container->health == NULL)
        return 0;
    return state_ms((uint64_t)SW_MAX(spec->container->health->start_period_ns, 0));
}

int64_t waits_stalled_ms(const struct view *v, const Swarm__V1__Task *t)
{
    int64_t at_ms = waits_start_ms(t) + WAITS_PLANNED_MS;

    if (status_current_state(t) == SWARM__V1__TASK_STATE__TASK_STARTING)
        at_ms += waits_start_period_ms(v, t);
    return (at_ms + MINUTE_MS - 1) / MINUTE_MS * MINUTE_MS;
}

void waits_describe_stalled(const Swarm__V1__Task *t, struct sw_buf *out)
{
    const Swarm__V1__TaskState state = status_current_state(t);

    sw_buf_puts(out, state == SWARM__V1__TASK_STATE__TASK_STARTING
                         ? "the container has not started, or has not passed its health check"
                     : state == SWARM__V1__TASK_STATE__TASK_PREPARING
                         ? "the node is still pulling the image or preparing the mounts"
                         : "the task has not been started");
}
