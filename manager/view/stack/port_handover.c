/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/stack/port_handover.h"

#include <string.h>

#include "common/rules/host_ip.h"
#include "common/rules/route.h"

const Swarm__V1__StackHandover *stack_handover_at(const Swarm__V1__Stack *stack, size_t i)
{
    const Swarm__V1__StackAttempt *a = stack != nullptr ? stack->attempt : nullptr;

    return a != nullptr && a->phase <= STACK_PHASE(VERIFYING) && i < a->n_handovers
               ? a->handovers[i]
               : nullptr;
}

const Swarm__V1__StackHandover *stack_handover_from(const Swarm__V1__Stack *stack, uint64_t service)
{
    const Swarm__V1__StackHandover *h;

    for (size_t i = 0; (h = stack_handover_at(stack, i)) != nullptr && h->service != service; i++)
        continue;
    return h;
}

static bool takes_port(const Swarm__V1__EndpointSpec *wanted, const Swarm__V1__StackHandover *h)
{
    for (size_t i = 0; wanted != nullptr && i < wanted->n_ports; i++) {
        for (size_t k = 0; k < h->n_ports; k++) {
            if (wanted->ports[i]->published == h->ports[k]->published &&
                wanted->ports[i]->protocol == h->ports[k]->protocol)
                return true;
        }
    }
    return false;
}

static bool has_existed(const Swarm__V1__StackRouteCheck *c, const char *route)
{
    for (size_t i = 0; c != nullptr && i < c->n_before; i++) {
        if (strcmp(c->before[i]->route, route) == 0)
            return true;
    }
    return false;
}

/* True if one of @labels is a route that the stack had before, to a port on which the removed service listened. */
static bool takes_route(const Swarm__V1__Annotations *labels, const Swarm__V1__StackAttempt *a,
                        const Swarm__V1__StackHandover *h)
{
    struct sw_route route;
    struct sw_err ignored;

    for (size_t i = 0; i < labels->n_labels; i++) {
        if (!sw_route_is_label(labels->labels[i]->key) ||
            sw_route_parse(labels->labels[i]->value, &route, &ignored) < 0 ||
            route.redirect[0] != '\0' || !has_existed(a->route_check, route.name))
            continue;
        for (size_t k = 0; k < h->n_listening; k++) {
            if (h->listening[k] == route.port)
                return true;
        }
    }
    return false;
}

const Swarm__V1__StackHandover *stack_handover_to(const struct view *v, const Swarm__V1__Service *s)
{
    const Swarm__V1__StackMember *m = stack_member(v, s);
    const Swarm__V1__Stack *stack = m != nullptr ? stack_find(v, m->stack) : nullptr;
    const Swarm__V1__StackHandover *h, *by_port = nullptr, *by_route = nullptr;

    if (stack == nullptr || s->meta->key < stack->first_new_key)
        return nullptr;
    for (size_t i = 0; (h = stack_handover_at(stack, i)) != nullptr; i++) {
        if (takes_port(s->spec->endpoint, h))
            by_port = h;
        else if (takes_route(s->spec->annotations, stack->attempt, h))
            by_route = h;
    }
    return by_port != nullptr ? by_port : by_route;
}

bool stack_ports_clash(const Swarm__V1__PortConfig *a, const Swarm__V1__PortConfig *b)
{
    return a->published != 0 && a->published == b->published && a->protocol == b->protocol &&
           sw_host_ip_text_overlap(a->host_ip, b->host_ip) &&
           (a->mode == SWARM__V1__PORT_CONFIG__MODE__INGRESS ||
            b->mode == SWARM__V1__PORT_CONFIG__MODE__INGRESS);
}
