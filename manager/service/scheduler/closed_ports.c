/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/scheduler/closed_ports.h"

#include <stdio.h>

#include "common/rules/host_ip.h"
#include "common/rules/label.h"
#include "manager/service/scheduler/constraint.h"
#include "manager/view/each.h"
#include "manager/view/https/settings.h"
#include "manager/view/node/release.h"
#include "proto/pb.h"

#define PORTS_SHOWN  4
#define SOURCE(name) SWARM__V1__PORT_CONFIG__SOURCE__##name

/* ---- addresses ------------------------------------------------------------------------------- */

const char *closed_ports_label(const Swarm__V1__PortConfig *p, const Swarm__V1__Annotations *a)
{
    char key[sizeof(SW_LABEL_HOST_IP ".4294967295")];
    const char *text;

    (void)snprintf(key, sizeof(key), SW_LABEL_HOST_IP ".%u", p->published);
    text = view_label(a, key);
    return text != NULL && p->published != 0 ? text : view_label(a, SW_LABEL_HOST_IP);
}

const char *closed_ports_database(const Swarm__V1__PortConfig *p)
{
    return sw_host_ip_database(p->target, p->protocol == SWARM__V1__PORT_CONFIG__PROTOCOL__TCP);
}

const char *closed_ports_database_in(const Swarm__V1__ServiceSpec *spec)
{
    const char *name = NULL;

    for (size_t i = 0; name == NULL && spec->endpoint != NULL && i < spec->endpoint->n_ports; i++)
        name = closed_ports_database(spec->endpoint->ports[i]);
    return name;
}

void closed_ports_set_default(Swarm__V1__PortConfig *p, bool is_closed)
{
    p->source = SOURCE(DEFAULT);
    pb_set_string(&p->host_ip, is_closed ? SW_HOST_IP_LOOPBACK : "");
}

bool closed_ports_follows_firewall(const Swarm__V1__PortConfig *p)
{
    return p->source == SOURCE(DEFAULT) && p->host_ip[0] == '\0';
}

/* The proxy's ports are stored in the same form, but "swarm https enable" is the decision to open them. */
bool closed_ports_is_undecided(const Swarm__V1__PortConfig *p, const Swarm__V1__ServiceSpec *spec)
{
    return p->source == SOURCE(GIVEN) && p->host_ip[0] == '\0' && !https_is_proxy(spec) &&
           closed_ports_label(p, spec->annotations) == NULL;
}

const Swarm__V1__PortConfig *closed_ports_same_in(const Swarm__V1__ServiceSpec *spec,
                                                  const Swarm__V1__PortConfig *p)
{
    for (size_t i = 0; spec != NULL && spec->endpoint != NULL && i < spec->endpoint->n_ports; i++) {
        const Swarm__V1__PortConfig *q = spec->endpoint->ports[i];

        if (q->protocol == p->protocol && q->published == p->published && q->target == p->target)
            return q;
    }
    return NULL;
}

void closed_ports_roll_back(Swarm__V1__ServiceSpec *spec, const Swarm__V1__ServiceSpec *current)
{
    const bool has_database = closed_ports_database_in(spec) != NULL;

    for (size_t i = 0; spec->endpoint != NULL && i < spec->endpoint->n_ports; i++) {
        Swarm__V1__PortConfig *p = spec->endpoint->ports[i];
        const Swarm__V1__PortConfig *now = closed_ports_same_in(current, p);

        if (!closed_ports_is_undecided(p, spec) && !closed_ports_follows_firewall(p))
            continue;
        if (now == NULL || !sw_host_ip_is_unspecified(sw_host_ip_of(now->host_ip)))
            closed_ports_set_default(p, has_database);
        else if (closed_ports_follows_firewall(now))
            closed_ports_set_default(p, false);
    }
}

/* ---- nodes ----------------------------------------------------------------------------------- */

bool closed_ports_are_known(const struct view *v)
{
    view_each_node(n, v)
    {
        if (n->n->description != NULL && n->n->description->firewall == NULL)
            return false;
    }
    return true;
}

enum firewall : bool { WITHOUT_FIREWALL, WITH_FIREWALL };

/* Return: the first such node that may serve @p, whatever its address; or NULL. */
static const Swarm__V1__NodeDescription *find_node(const struct view *v,
                                                   const Swarm__V1__ServiceSpec *spec,
                                                   const Swarm__V1__PortConfig *p,
                                                   enum firewall wanted)
{
    SW_CLEANUP(constraint_fini) struct constraint_set set = { 0 };
    const Swarm__V1__Placement *where = spec->task != NULL ? spec->task->placement : NULL;
    struct sw_err ignored;

    if (p->mode == SWARM__V1__PORT_CONFIG__MODE__HOST && where != NULL &&
        constraint_parse(where->constraints, where->n_constraints, &set, &ignored) < 0)
        return NULL;
    view_each_node(n, v)
    {
        const Swarm__V1__NodeDescription *d = n->n->description;

        if (d != NULL && d->firewall != NULL &&
            (d->firewall->name[0] != '\0') == (wanted == WITH_FIREWALL) &&
            constraint_match(&set, n->n))
            return d;
    }
    return NULL;
}

/* ---- messages -------------------------------------------------------------------------------- */

void closed_ports_name(const Swarm__V1__PortConfig *p, struct sw_buf *out)
{
    if (p->published != 0)
        sw_buf_printf(out, "port %u", p->published);
    else
        sw_buf_printf(out, "the port for target %u", p->target);
}

struct closed_ports_reason closed_ports_reason(const Swarm__V1__PortConfig *p,
                                               const Swarm__V1__ServiceSpec *spec)
{
    const char *own = closed_ports_database(p);
    const char *name = own != NULL ? own : closed_ports_database_in(spec);
    struct closed_ports_reason r = {};

    if (name != NULL)
        (void)snprintf(r.text, sizeof(r.text), "%s%s", own != NULL ? "" : "same service as ", name);
    return r;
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

void closed_ports_choices(const Swarm__V1__PortConfig *p, struct sw_buf *out)
{
    sw_buf_puts(out, "keep it open with ");
    closed_ports_edit(p, true, out);
    sw_buf_puts(out, ", or close it with ");
    closed_ports_edit(p, false, out);
}

bool closed_ports_find(const struct view *v, const Swarm__V1__ServiceSpec *spec, struct sw_buf *out)
{
    const Swarm__V1__EndpointSpec *e = spec != NULL ? spec->endpoint : NULL;
    size_t n = 0;

    for (size_t i = 0; e != NULL && i < e->n_ports && n < PORTS_SHOWN; i++) {
        const Swarm__V1__PortConfig *p = e->ports[i];
        const Swarm__V1__NodeDescription *node = NULL;

        if (closed_ports_follows_firewall(p))
            node = find_node(v, spec, p, WITH_FIREWALL);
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

/* A leader of 2.0 looks only at a port's own target. Until all nodes are upgraded, so does this one: the
 * problems must not depend on which manager leads, and the label could not be set yet. */
static const char *database_beside(const struct view *v, const Swarm__V1__ServiceSpec *spec)
{
    const char *name = closed_ports_database_in(spec);
    struct sw_err ignored;

    return name != NULL && release_check(v, "", &ignored) == 0 ? name : NULL;
}

/* Return: true if @p is public, and the default would close it. @node is set if a firewall is the reason. */
static bool would_close(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                        const Swarm__V1__PortConfig *p, bool has_database,
                        const Swarm__V1__NodeDescription **node)
{
    if (closed_ports_follows_firewall(p))
        return has_database && find_node(v, spec, p, WITHOUT_FIREWALL) != NULL;
    if (!closed_ports_is_undecided(p, spec))
        return false;
    return has_database || (*node = find_node(v, spec, p, WITH_FIREWALL)) != NULL;
}

bool closed_ports_find_undecided(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                 struct sw_buf *out)
{
    const Swarm__V1__EndpointSpec *e = spec != NULL ? spec->endpoint : NULL;
    const char *beside = e != NULL ? database_beside(v, spec) : NULL;
    size_t n = 0;

    for (size_t i = 0; e != NULL && i < e->n_ports; i++) {
        const Swarm__V1__PortConfig *p = e->ports[i];
        const char *database = closed_ports_database(p);
        const Swarm__V1__NodeDescription *node = NULL;

        if (!would_close(v, spec, p, database != NULL || beside != NULL, &node))
            continue;
        if (out == NULL)
            return true;
        sw_buf_puts(out, n > 0 ? "; likewise " : "");
        closed_ports_name(p, out);
        if (n++ > 0)
            continue;
        if (node != NULL)
            sw_buf_printf(out, " is public despite the firewall of %.30s", node->hostname);
        else
            sw_buf_printf(out, " (%s) is public", closed_ports_reason(p, spec).text);
        sw_buf_puts(out, ", which is no longer the default: ");
        closed_ports_choices(p, out);
    }
    return n > 0;
}
