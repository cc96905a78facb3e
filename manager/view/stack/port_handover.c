/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/stack/port_handover.h"

#include "common/rules/host_ip.h"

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

const Swarm__V1__StackHandover *stack_handover_to(const struct view *v, const Swarm__V1__Service *s)
{
    const Swarm__V1__StackMember *m = stack_member(v, s);
    const Swarm__V1__Stack *stack = m != nullptr ? stack_find(v, m->stack) : nullptr;
    const Swarm__V1__StackHandover *h, *found = nullptr;

    for (size_t i = 0; (h = stack_handover_at(stack, i)) != nullptr; i++) {
        if (s->meta->key >= stack->first_new_key && takes_port(s->spec->endpoint, h))
            found = h;
    }
    return found;
}

bool stack_ports_clash(const Swarm__V1__PortConfig *a, const Swarm__V1__PortConfig *b)
{
    return a->published != 0 && a->published == b->published && a->protocol == b->protocol &&
           sw_host_ip_text_overlap(a->host_ip, b->host_ip) &&
           (a->mode == SWARM__V1__PORT_CONFIG__MODE__INGRESS ||
            b->mode == SWARM__V1__PORT_CONFIG__MODE__INGRESS);
}
