/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/oracle_dependency.h"

#include "common/base/alloc.h"
#include "manager/view/service_labels.h"
#include "tests/sim/model.h"

void oracle_dependencies(const struct view_service *s, struct sw_dependencies *out)
{
    struct sw_labels labels = service_labels(s->s->spec);
    struct sw_label_err ignored;

    (void)sw_dependencies_parse(&labels, out, &ignored);
}

bool oracle_has_started(const Swarm__V1__Task *t)
{
    return t->status != NULL && (t->status->pid != 0 || t->status->running_ns != 0 ||
                                 (t->status->has_exit_code && !t->status->interrupted) ||
                                 status_state(t) == TASK_STATE(COMPLETE));
}

uint64_t oracle_slot_of(const struct view_service *s, const Swarm__V1__Task *t)
{
    enum sw_service_mode mode = service_labels(s->s->spec).mode;

    return mode == SW_SERVICE_GLOBAL || mode == SW_SERVICE_GLOBAL_JOB ? t->node : t->slot;
}

static bool meets(const Swarm__V1__Task *t, enum sw_condition c)
{
    if (c == SW_CONDITION_STARTED)
        return oracle_has_started(t);
    if (c == SW_CONDITION_HEALTHY)
        return status_current_state(t) == TASK_STATE(RUNNING) && status_wanted(t);
    return status_state(t) == TASK_STATE(COMPLETE) && t->desired < TASK_STATE(REMOVE);
}

static bool is_down(const struct view_node *n)
{
    return n != NULL && n->n->status->state == NODE_STATE(DOWN);
}

bool oracle_condition_is_met(const struct view *v, const struct sw_dependency *d, bool newest)
{
    const struct view_object *o = view_by_name(v, VIEW_SERVICE, d->service);
    const struct view_service *s = o != NULL ? view_as_service(o) : NULL;
    SW_CLEANUP(sw_map_fini) struct sw_map slots = { 0 };
    uint64_t needed = 1;

    if (s == NULL)
        return false;
    if (s->s->spec->mode_case == SWARM__V1__SERVICE_SPEC__MODE_REPLICATED)
        needed = s->s->spec->replicated->replicas;
    else if (s->s->spec->mode_case == SWARM__V1__SERVICE_SPEC__MODE_REPLICATED_JOB)
        needed = s->s->spec->replicated_job->total_completions;
    else if (newest && d->condition == SW_CONDITION_COMPLETED)
        needed = view_count(v, VIEW_NODE);
    if (d->condition != SW_CONDITION_COMPLETED)
        needed = needed > 0;
    sw_list_each(l, &s->tasks)
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_service)->t;

        if (slots.len >= needed)
            break;
        if (d->condition == SW_CONDITION_HEALTHY && is_down(view_node(v, t->node)))
            continue;
        if (newest && s->s->job_status != NULL && t->job_iteration != s->s->job_status->iteration)
            continue;
        if (t->spec_version > s->s->stopped_version && meets(t, d->condition) &&
            (!newest || t->spec_version == s->s->spec_version))
            (void)sw_map_put(&slots, oracle_slot_of(s, t) + 1, &slots);
    }
    return slots.len >= needed;
}

/* True if the dependency was rolled back after its last update. The unit tests have the exact rule. */
static bool was_rolled_back(const struct view *v, const struct sw_dependency *d)
{
    const struct view_object *o = view_by_name(v, VIEW_SERVICE, d->service);
    const Swarm__V1__Service *s = o != NULL ? o->msg : NULL;

    for (size_t i = s != NULL ? s->n_spec_history : 0; i-- > 0;) {
        const Swarm__V1__SpecChange *c = s->spec_history[i]->change;

        if (c->action == SWARM__V1__SPEC_CHANGE__ACTION__UPDATE)
            return false;
        if (c->restored != 0)
            return true;
    }
    return false;
}

bool oracle_awaits_completion(const struct view *v, const Swarm__V1__Service *s)
{
    struct sw_labels labels = service_labels(s->spec);
    struct sw_dependencies all;
    struct sw_label_err ignored;

    (void)sw_dependencies_parse(&labels, &all, &ignored);
    for (const struct sw_dependency *d = all.v; d < all.v + all.n; d++) {
        const struct view_object *o = view_by_name(v, VIEW_SERVICE, d->service);

        if (d->condition == SW_CONDITION_COMPLETED &&
            (was_rolled_back(v, d) || !oracle_condition_is_met(v, d, true)))
            return true;
        if (o != NULL && oracle_awaits_completion(v, o->msg))
            return true;
    }
    return false;
}

bool oracle_may_wait(const struct view *v, const struct view_task *t)
{
    struct sw_dependencies all;

    if (t->t->desired != TASK_STATE(READY) || t->service == NULL)
        return false;
    oracle_dependencies(t->service, &all);
    for (size_t i = 0; i < all.n; i++) {
        if (!oracle_condition_is_met(v, &all.v[i], t->t->by_update))
            return true;
    }
    return oracle_awaits_completion(v, t->service->s);
}

static bool has_unhealthy_dependency(const struct view *v, const struct view_task *t)
{
    struct sw_dependencies all;

    if (t->service == NULL)
        return false;
    oracle_dependencies(t->service, &all);
    for (size_t i = 0; i < all.n; i++) {
        if (all.v[i].condition == SW_CONDITION_HEALTHY &&
            view_by_name(v, VIEW_SERVICE, all.v[i].service) != NULL &&
            !oracle_condition_is_met(v, &all.v[i], false))
            return true;
    }
    return false;
}

bool oracle_may_wait_after_reboot(const struct view *v, const struct view_task *t)
{
    return status_state(t->t) == TASK_STATE(RUNNING) &&
           status_current_state(t->t) == TASK_STATE(STARTING) && has_unhealthy_dependency(v, t);
}

bool oracle_may_delay_first_start(const struct view *v, const struct view_task *t)
{
    return status_state(t->t) < TASK_STATE(RUNNING) && t->t->restart_wait[0] != '\0' &&
           has_unhealthy_dependency(v, t);
}
