/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/scheduler/closed_ports.h"

#include "common/rules/host_ip.h"
#include "common/rules/label.h"
#include "manager/service/scheduler/constraint.h"

#define PORTS_SHOWN 4

const Swarm__V1__NodeDescription *closed_ports_firewall(const struct view *v,
                                                        const Swarm__V1__ServiceSpec *spec,
                                                        const Swarm__V1__PortConfig *p)
{
    SW_CLEANUP(constraint_fini) struct constraint_set set = { 0 };
    const Swarm__V1__Placement *where = spec->task != NULL ? spec->task->placement : NULL;
    struct sw_err ignored;

    if (p->mode == SWARM__V1__PORT_CONFIG__MODE__HOST && where != NULL &&
        constraint_parse(where->constraints, where->n_constraints, &set, &ignored) < 0)
        return NULL;
    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const Swarm__V1__Node *n = sw_list_entry(l, struct view_object, link)->msg;
        const Swarm__V1__NodeDescription *d = n->description;

        if (d != NULL && d->firewall != NULL && d->firewall->name[0] != '\0' &&
            constraint_match(&set, n))
            return d;
    }
    return NULL;
}

void closed_ports_name(const Swarm__V1__PortConfig *p, struct sw_buf *out)
{
    if (p->published != 0)
        sw_buf_printf(out, "port %u", p->published);
    else
        sw_buf_printf(out, "the port for target %u", p->target);
}

/* The label comes first, because Docker's client can set it and it includes IPv6. A dynamic port has
 * no label of its own, and the one for all ports would replace the addresses of the others. */
void closed_ports_edit(const Swarm__V1__PortConfig *p, bool open, struct sw_buf *out)
{
    static const char *const protocols[] = { "", "/udp", "/sctp" };
    const char *address = open ? "0.0.0.0" : SW_HOST_IP_LOOPBACK;

    if (p->published == 0)
        sw_buf_printf(out, "%s::%u%s", address, p->target, protocols[p->protocol % 3]);
    else if (open)
        sw_buf_printf(out, "the service label " SW_LABEL_HOST_IP ".%u=* (or %s:%u:%u%s for IPv4)",
                      p->published, address, p->published, p->target, protocols[p->protocol % 3]);
    else
        sw_buf_printf(out, SW_LABEL_HOST_IP ".%u=%s", p->published, address);
}

bool closed_ports_find(const struct view *v, const Swarm__V1__ServiceSpec *spec, struct sw_buf *out)
{
    const Swarm__V1__EndpointSpec *e = spec != NULL ? spec->endpoint : NULL;
    size_t n = 0;

    for (size_t i = 0; e != NULL && i < e->n_ports && n < PORTS_SHOWN; i++) {
        const Swarm__V1__PortConfig *p = e->ports[i];
        const Swarm__V1__NodeDescription *node = NULL;

        if (p->source == SWARM__V1__PORT_CONFIG__SOURCE__DEFAULT && p->host_ip[0] == '\0')
            node = closed_ports_firewall(v, spec, p);
        if (node == NULL)
            continue;
        if (out == NULL)
            return true;
        sw_buf_puts(out, n > 0 ? "; likewise " : "");
        closed_ports_name(p, out);
        if (n++ > 0)
            continue;
        sw_buf_printf(out, " is closed on nodes with a firewall (%.30s on %.40s); open it with ",
                      node->firewall->name, node->hostname);
        closed_ports_edit(p, true, out);
    }
    return n > 0;
}
