/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/orchestrator/left_network.h"

#include "common/base/time.h"
#include "manager/view/each.h"
#include "manager/view/stack/state.h"

constexpr int64_t AGAIN_NS = 250 * SW_NS_PER_MS;

struct census {           /* of the tasks of one service */
    size_t on, elsewhere; /* that serve */
    size_t stopping;      /* on the network */
};

static bool is_on(const Swarm__V1__Task *t, uint64_t network)
{
    for (size_t i = 0; i < t->n_networks; i++) {
        if (t->networks[i]->network == network)
            return true;
    }
    return false;
}

static struct census count(const struct orch_step *x, const struct view_service *s,
                           uint64_t network)
{
    struct census c = { 0 };

    service_each_task(vt, s)
    {
        const Swarm__V1__Task *t = txn_current(x->txn, vt->o);

        if (t == nullptr || slot_is_over(x, t))
            continue;
        if (slot_task_serves(x, t))
            ++*(is_on(t, network) ? &c.on : &c.elsewhere);
        else
            c.stopping += !status_wanted(t) && is_on(t, network);
    }
    return c;
}

static bool has_visitors(const Swarm__V1__ServiceSpec *spec)
{
    return spec->endpoint != nullptr && (spec->endpoint->routed || spec->endpoint->n_ports > 0);
}

static bool is_leaving(const struct view *v, const Swarm__V1__Service *s, uint64_t network)
{
    for (size_t i = 0; i < s->spec->task->n_networks; i++) {
        if (s->spec->task->networks[i]->network == network)
            return false;
    }
    return stack_is_replacing(v, s);
}

/* The old tasks that have visitors stop first. Between two others, it is not known which is the client. */
static bool may_need(const struct slot_eval *v, const struct view_service *other, uint64_t network)
{
    const Swarm__V1__ServiceSpec *spec = other->s->spec;
    struct census c;

    if (other->s->meta->key == v->svc->key || !is_leaving(v->x->view, other->s, network))
        return false;
    c = count(v->x, other, network);
    if (c.on == 0)
        return c.stopping > 0 && has_visitors(spec) >= has_visitors(v->msg->spec);
    return has_visitors(spec) > has_visitors(v->msg->spec) ||
           c.elsewhere < (mode_is_replicated(spec) ? mode_replicas(spec) : c.on);
}

static bool is_needed_on(const struct slot_eval *v, uint64_t network)
{
    const struct view *view = v->x->view;
    const Swarm__V1__Stack *stack = stack_find(view, stack_member(view, v->msg)->stack);
    const Swarm__V1__StackManifest *m = stack_manifest(view, stack, stack->target);

    if (count(v->x, view_service(view, v->svc->key), network).on > 1)
        return false;
    for (size_t i = 0; i < m->n_services; i++) {
        const Swarm__V1__StackService *item = stack_service(view, m->services[i]);
        const struct view_service *other =
            item != nullptr ? view_service_by_name(view, item->spec->annotations->name) : nullptr;

        if (other != nullptr && may_need(v, other, network))
            return true;
    }
    return false;
}

bool left_network_keeps(const struct slot_eval *v, const struct entry *old,
                        const struct entry *next)
{
    for (size_t i = 0; i < old->t->n_networks; i++) {
        const Swarm__V1__NetworkAttachment *at = old->t->networks[i];

        /* An attachment to the ingress network has no aliases. */
        if (at->n_aliases == 0 || is_on(next->t, at->network) || !slot_task_serves(v->x, old->t) ||
            !stack_is_replacing(v->x->view, v->msg) || !is_needed_on(v, at->network))
            continue;
        cache_wake_slot(v->x->o, v->slot, step_later(v->x->now_ns, AGAIN_NS));
        return true;
    }
    return false;
}
