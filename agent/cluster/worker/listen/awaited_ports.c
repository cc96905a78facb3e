/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/worker/listen/awaited_ports.h"

#include "common/rules/route.h"
#include "common/rules/task_status.h"

static bool has_port(const uint32_t *ports, size_t n, uint32_t port)
{
    for (size_t i = 0; i < n; i++) {
        if (ports[i] == port)
            return true;
    }
    return false;
}

static bool is_stated(const Swarm__V1__AssignedTask *t, uint32_t port)
{
    struct sw_route route;
    struct sw_err ignored;

    for (size_t i = 0; i < t->n_ports; i++) {
        if (t->ports[i]->target == port &&
            t->ports[i]->protocol == SWARM__V1__PORT_CONFIG__PROTOCOL__TCP)
            return true;
    }
    for (size_t i = 0; i < t->n_service_labels; i++) {
        if (sw_route_is_label(t->service_labels[i]->key) &&
            sw_route_parse(t->service_labels[i]->value, &route, &ignored) == 0 &&
            route.port == port)
            return true;
    }
    return false;
}

uint32_t awaited_ports_missing(const Swarm__V1__AssignedTask *t, const Swarm__V1__TaskStatus *s,
                               const struct ctr_listening *found)
{
    const bool has_own = s != NULL && s->n_listening > 0;
    const uint32_t *awaited = has_own ? s->listening : t->awaited_ports;
    const size_t n = has_own ? s->n_listening : t->n_awaited_ports;
    size_t new_stated = 0, new_ephemeral = 0;

    for (size_t i = 0; i < found->n; i++) {
        if (has_port(awaited, n, found->ports[i]))
            continue;
        if (is_stated(t, found->ports[i]))
            new_stated++;
        else if (found->ports[i] >= CTR_EPHEMERAL_MIN)
            new_ephemeral++;
    }
    for (size_t i = 0; i < n; i++) {
        size_t *others =
            awaited[i] >= CTR_EPHEMERAL_MIN && new_ephemeral > 0 ? &new_ephemeral : &new_stated;

        if (has_port(found->ports, found->n, awaited[i]))
            continue;
        if (*others == 0 || is_stated(t, awaited[i]))
            return awaited[i];
        --*others;
    }
    return 0;
}

void awaited_ports_select(const Swarm__V1__AssignedTask *t, bool timed_out,
                          const struct ctr_listening *found, struct ctr_listening *out)
{
    out->n = 0;
    for (size_t i = 0; i < found->n && out->n < SW_TASK_LISTENING_MAX; i++) {
        const uint32_t port = found->ports[i];

        if (port < CTR_EPHEMERAL_MIN || !timed_out ||
            has_port(t->awaited_ports, t->n_awaited_ports, port) || is_stated(t, port))
            out->ports[out->n++] = port;
    }
}
