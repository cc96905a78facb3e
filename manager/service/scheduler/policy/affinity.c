/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/scheduler/policy/affinity.h"

#include "manager/service/scheduler/policy/policy.h"
#include "manager/service/scheduler/scheduler.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"

static const char *name_of(const struct policy *p)
{
    return p->svc->msg->spec->annotations->name;
}

/* Return: the index of the first affinity that @node does not satisfy, or their number. */
static size_t first_missing(const struct policy *p, uint32_t node)
{
    size_t i = 0;

    while (i < p->labels.affinity.n && p->affinity[i] != NULL &&
           specs_count(p->affinity[i]->svc, node) > 0)
        i++;
    return i;
}

bool affinity_passes(const struct filter_run *f, uint32_t node)
{
    const struct policy *p = f->svc->policy;

    return p == NULL || first_missing(p, node) == p->labels.affinity.n;
}

void affinity_describe(const struct filter_run *f, uint32_t node, struct sw_buf *out)
{
    const struct policy *p = f->svc->policy;
    size_t i = first_missing(p, node);

    if (p->affinity[i] != NULL)
        sw_buf_printf(out, "needs a task of service %s, has none", name_of(p->affinity[i]));
    else if (f->redact)
        sw_buf_puts(out, "needs a task of a service that does not exist");
    else
        sw_buf_printf(out, "needs a task of service %s, which does not exist",
                      p->labels.affinity.v[i]);
}

/* Return: a service on @node to which f->svc has an anti-affinity, or NULL. */
static const struct policy *avoided_on(const struct filter_run *f, uint32_t node)
{
    const struct policy *p = f->svc->policy;

    for (size_t i = 0; i < p->labels.anti_affinity.n; i++) {
        const struct policy *other = p->anti_affinity[i];

        if (other != NULL && specs_count(other->svc, node) > (other == p ? f->gone : 0))
            return other;
    }
    return NULL;
}

/* Return: a service on @node that has an anti-affinity to f->svc, or NULL. */
static const struct policy *avoider_on(const struct filter_run *f, uint32_t node)
{
    const struct policy *p = f->svc->policy;

    if (mode_is_global(f->svc->msg->spec))
        return NULL; /* it has no other node, so the other service is moved */
    for (size_t i = 0; i < p->avoiders.n; i++) {
        if (specs_count(p->avoiders.v[i]->svc, node) > 0)
            return p->avoiders.v[i];
    }
    return NULL;
}

bool anti_affinity_passes(const struct filter_run *f, uint32_t node)
{
    return f->svc->policy == NULL || (avoided_on(f, node) == NULL && avoider_on(f, node) == NULL);
}

void anti_affinity_describe(const struct filter_run *f, uint32_t node, struct sw_buf *out)
{
    const struct policy *avoided = avoided_on(f, node);
    const struct policy *other = avoided != NULL ? avoided : avoider_on(f, node);
    uint32_t n = specs_count(other->svc, node);

    sw_buf_printf(out, "has %u %s of service %s%s", n, n == 1 ? "task" : "tasks", name_of(other),
                  avoided != NULL ? "" : ", which has an anti-affinity to this service");
}

bool affinity_is_violated(const struct filter_run *f, uint32_t node)
{
    return f->svc->policy != NULL && (!affinity_passes(f, node) || avoided_on(f, node) != NULL ||
                                      !node_group_passes(f, node));
}

uint32_t affinity_previous_node(const struct filter_run *f, const struct view_task *old,
                                int64_t now_ns)
{
    const struct policy *p = f->svc->policy;
    uint32_t node = p != NULL && old != NULL ? nodes_find(f->nodes, old->t->node) : NODES_NONE;
    uint32_t followers = 0;

    if (node == NODES_NONE || status_state(old->t) == SWARM__V1__TASK_STATE__TASK_REJECTED)
        return NODES_NONE;
    for (size_t i = 0; i < p->followers.n; i++)
        followers += specs_count(p->followers.v[i]->svc, node);
    if (followers == 0 || filter_refusal(f, node) != FILTERS)
        return NODES_NONE;
    if (specs_count(f->svc, node) > (task_is_live(old->t) ? 1 : 0))
        return NODES_NONE; /* another task of the service stays with them */
    return specs_failures(f->svc, f->spec->version, node, now_ns - SCHED_FAILURE_WINDOW_NS) <
                   SCHED_MAX_FAILURES
               ? node
               : NODES_NONE;
}
