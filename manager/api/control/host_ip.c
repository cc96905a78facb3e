/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/host_ip.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/host_ip.h"
#include "common/rules/label.h"
#include "common/rules/settings/settings.h"
#include "manager/https/policy/labels.h"
#include "manager/service/scheduler/closed_ports.h"
#include "manager/view/each.h"
#include "manager/view/spec_compare.h"
#include "proto/pb.h"

#define INVALID      "rpc error: code = InvalidArgument desc = "
#define SOURCE(name) SWARM__V1__PORT_CONFIG__SOURCE__##name

static bool is_default_loopback(const Swarm__V1__PortConfig *p)
{
    return p->source == SOURCE(DEFAULT) && strcmp(p->host_ip, SW_HOST_IP_LOOPBACK) == 0;
}

/* ---- updates --------------------------------------------------------------------------------- */

/* How a port of the new specification is recognized in the current one, the closest match first.
 * The protocol is always the same. */
enum match { MATCH_ADDRESS, MATCH_NUMBERS, MATCH_PUBLISHED, MATCH_TARGET, MATCHES };

static bool matches(const Swarm__V1__PortConfig *new, const Swarm__V1__PortConfig *old,
                    enum match how)
{
    bool published = new->published == old->published;
    bool target = new->target == old->target;

    if (new->protocol != old->protocol)
        return false;
    if (how == MATCH_ADDRESS)
        return published && new->host_ip[0] != '\0' &&
               sw_ip_equal(sw_host_ip_of(new->host_ip), sw_host_ip_of(old->host_ip));
    if (how == MATCH_NUMBERS)
        return published && target;
    return how == MATCH_PUBLISHED ? published && new->published != 0 : target;
}

/* @p has no address in the request, and @old is the same port in @current.
 * @is_closed: whether the default of @p is loopback; changed if @p keeps the default of @old. */
static void inherit_port(Swarm__V1__PortConfig *p, const Swarm__V1__PortConfig *old,
                         const Swarm__V1__ServiceSpec *current, bool *is_closed)
{
    bool asks_for_default = p->source == SOURCE(DEFAULT);

    /* Adding or removing the port of a database must not close or open the others unnoticed. */
    if (old->published == p->published && old->target == p->target) {
        if (closed_ports_follows_firewall(old) && closed_ports_database(p) == NULL)
            *is_closed = false; /* host_ip_decide() has the user choose */
        else if (is_default_loopback(old) && !asks_for_default)
            *is_closed = true;
    }
    if (closed_ports_is_undecided(old, current) && old->published == p->published)
        p->source = SOURCE(GIVEN);
    else if (!asks_for_default && old->source == SOURCE(GIVEN) && old->host_ip[0] != '\0')
        pb_set_string(&p->host_ip, old->host_ip);
    else if (!asks_for_default && old->source == SOURCE(ALL) && old->target == p->target)
        pb_set_string(&p->host_ip, SW_HOST_IP_ALL);
    else
        p->source = SOURCE(DEFAULT);
}

/* Each current port is paired with at most one new port, because a port may be listed once for each
 * of several addresses. Those that inherit nothing get the source DEFAULT.
 * @is_closed: one for each port of @next, as for inherit_port(). */
static void inherit(Swarm__V1__EndpointSpec *next, const Swarm__V1__ServiceSpec *current,
                    bool *is_closed)
{
    const Swarm__V1__EndpointSpec *e = current != NULL ? current->endpoint : NULL;
    size_t n = e != NULL ? e->n_ports : 0;
    SW_CLEANUP(sw_free_ptr) bool *paired = sw_calloc(next->n_ports + n + 1, sizeof(bool));
    bool *taken = paired + next->n_ports;

    for (enum match how = 0; how < MATCHES; how++) {
        for (size_t i = 0; i < next->n_ports; i++) {
            Swarm__V1__PortConfig *p = next->ports[i];

            for (size_t k = 0; !paired[i] && k < n; k++) {
                if (taken[k] || !matches(p, e->ports[k], how))
                    continue;
                paired[i] = taken[k] = true;
                if (p->host_ip[0] == '\0')
                    inherit_port(p, e->ports[k], current, &is_closed[i]);
            }
        }
    }
    for (size_t i = 0; i < next->n_ports; i++)
        if (!paired[i])
            next->ports[i]->source = SOURCE(DEFAULT);
}

static int resolve_port(Swarm__V1__PortConfig *p, const Swarm__V1__Annotations *a, bool is_closed,
                        struct sw_err *err)
{
    bool ingress = p->mode == SWARM__V1__PORT_CONFIG__MODE__INGRESS;
    const char *label = closed_ports_label(p, a);
    const char *text = sw_host_ip_choose(label, p->host_ip, ingress);
    struct sw_ip ip;

    if (text[0] == '\0') {
        if (p->source == SOURCE(DEFAULT))
            closed_ports_set_default(p, is_closed);
        return 0;
    }
    p->source = label == NULL && strcmp(text, SW_HOST_IP_ALL) == 0 ? SOURCE(ALL) : SOURCE(GIVEN);
    if (sw_host_ip_parse(text, &ip, err) < 0 || (ingress && sw_host_ip_check_ingress(ip, err) < 0))
        return sw_err_wrap(err, INVALID "EndpointSpec");
    if (strcmp(p->host_ip, sw_ip_text(ip).s) != 0)
        pb_set_string(&p->host_ip, sw_ip_text(ip).s);
    return 0;
}

int host_ip_resolve(Swarm__V1__ServiceSpec *spec, const Swarm__V1__ServiceSpec *current,
                    struct sw_err *err)
{
    Swarm__V1__EndpointSpec *e = spec->endpoint;
    const bool has_database = closed_ports_database_in(spec) != NULL;
    SW_CLEANUP(sw_free_ptr) bool *is_closed = nullptr;
    int r = 0;

    if (e == NULL)
        return 0;
    is_closed = sw_calloc(e->n_ports + 1, sizeof(*is_closed));
    /* A preview resolves a specification twice, so an earlier outcome is taken back first. */
    for (size_t i = 0; i < e->n_ports; i++) {
        is_closed[i] = has_database || is_default_loopback(e->ports[i]);
        if (is_default_loopback(e->ports[i]))
            pb_set_string(&e->ports[i]->host_ip, "");
        else if (e->ports[i]->source == SOURCE(ALL))
            pb_set_string(&e->ports[i]->host_ip, SW_HOST_IP_ALL);
    }
    inherit(e, current, is_closed);
    for (size_t i = 0; r == 0 && i < e->n_ports; i++)
        r = resolve_port(e->ports[i], spec->annotations, is_closed[i], err);
    return r;
}

/* ---- refusals -------------------------------------------------------------------------------- */

bool host_ip_is_deploy(const Swarm__V1__ServiceSpec *spec)
{
    for (size_t i = 0; spec->endpoint != NULL && i < spec->endpoint->n_ports; i++)
        if (spec->endpoint->ports[i]->source == SOURCE(DEFAULT))
            return true;
    return false;
}

/* Docker's API has no request for scaling: a client sends the specification back with a number. Fields
 * that the leader derives may change with it, so another number is enough. */
static bool is_scaling(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__ServiceSpec *current)
{
    /* all members of the union are message pointers */
    return (spec->mode_case == current->mode_case &&
            !pb_equal(spec->replicated, current->replicated)) ||
           spec_same_but_replicas(spec, current);
}

/* Only the proxy applies auth and allow. */
static bool find_bypass(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                        struct sw_buf *why)
{
    struct route_label l = { 0 };

    while (route_label_next(v, spec, &l)) {
        if (l.invalid.code != 0 || l.route.redirect[0] != '\0' ||
            (l.route.auth[0] == '\0' && l.route.n_allow == 0))
            continue;
        for (size_t i = 0; i < spec->endpoint->n_ports; i++) {
            const Swarm__V1__PortConfig *p = spec->endpoint->ports[i];

            if (p->target != l.route.port || p->protocol != SWARM__V1__PORT_CONFIG__PROTOCOL__TCP ||
                p->host_ip[0] != '\0' || p->source == SOURCE(ALL) ||
                closed_ports_label(p, spec->annotations) != NULL)
                continue;
            closed_ports_name(p, why);
            sw_buf_printf(why, " bypasses the option %s of the route %.200s: ",
                          l.route.auth[0] != '\0' ? "auth" : "allow", l.route.name);
            closed_ports_choices(p, why);
            return true;
        }
    }
    return false;
}

int host_ip_decide(const struct view *v, Swarm__V1__ServiceSpec *spec,
                   const Swarm__V1__ServiceSpec *current, bool is_deploy, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf why = SW_BUF_INIT;
    const Swarm__V1__EndpointSpec *e = spec->endpoint;
    bool replaces_tasks;

    if (e == NULL || e->n_ports == 0 ||
        (current != NULL && !is_deploy && is_scaling(spec, current)))
        return 0;
    if (find_bypass(v, spec, &why) || closed_ports_find_undecided(v, spec, &why))
        return sw_err_set(err, SW_E_INVALID, "%s", sw_buf_str(&why));
    /* A node that has not looked yet may find a firewall, which would then close the port. */
    if (current == NULL || !closed_ports_are_known(v))
        return 0;
    replaces_tasks = !spec_same_task(spec->task, current->task);
    for (size_t i = 0; i < e->n_ports; i++) {
        Swarm__V1__PortConfig *p = e->ports[i];

        /* Only a new task can take over a change of a host-mode port. */
        if (closed_ports_is_undecided(p, spec) &&
            (replaces_tasks || p->mode == SWARM__V1__PORT_CONFIG__MODE__INGRESS))
            closed_ports_set_default(p, false);
    }
    return 0;
}

/* ---- warnings -------------------------------------------------------------------------------- */

static bool is_on_every_node(struct sw_ip ip)
{
    return sw_host_ip_is_unspecified(ip) || sw_ip_equal(ip, sw_host_ip_of("::1")) ||
           (ip.len == 4 && sw_ip4_number(ip) >> 24 == 127);
}

/* Nodes report only the addresses that the cluster uses, and the IPv4 subnets of their routes. */
enum presence { ABSENT, POSSIBLE, PRESENT };

static enum presence presence_of(const struct view *v, struct sw_ip ip)
{
    enum presence found = ip.len == 4 ? ABSENT : POSSIBLE;

    if (is_on_every_node(ip))
        return PRESENT;
    view_each(o, v, VIEW_NODE)
    {
        const Swarm__V1__Node *n = o->msg;
        const Swarm__V1__NodeDescription *d = n->description;

        if ((n->status != NULL && sw_ip_equal(ip, sw_host_ip_of(n->status->addr))) ||
            (d != NULL && sw_ip_equal(ip, sw_host_ip_of(d->data_addr))))
            return PRESENT;
        for (size_t i = 0; d != NULL && found == ABSENT && i < d->n_site_subnets; i++) {
            const Swarm__V1__SiteSubnet *s = d->site_subnets[i];

            if (sw_prefix_has(sw_prefix4(s->subnet, s->subnet_len), ip))
                found = POSSIBLE;
        }
    }
    return found;
}

static bool uses_address(const Swarm__V1__ServiceSpec *spec, const char *address)
{
    for (size_t i = 0; spec != NULL && spec->endpoint != NULL && i < spec->endpoint->n_ports; i++)
        if (strcmp(spec->endpoint->ports[i]->host_ip, address) == 0)
            return true;
    return false;
}

void host_ip_warn_of_defaults(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                              const Swarm__V1__ServiceSpec *current, struct sw_strs *out)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    for (size_t i = 0; spec->endpoint != NULL && i < spec->endpoint->n_ports; i++) {
        const Swarm__V1__PortConfig *p = spec->endpoint->ports[i];
        const Swarm__V1__PortConfig *old =
            is_default_loopback(p) ? closed_ports_same_in(current, p) : p;

        if (old == p || (old != NULL && strcmp(old->host_ip, p->host_ip) == 0))
            continue;
        closed_ports_name(p, &text);
        sw_buf_printf(&text,
                      " (%s) is published on " SW_HOST_IP_LOOPBACK " only; open it to other "
                      "machines with ",
                      closed_ports_reason(p, spec).text);
        closed_ports_edit(p, true, &text);
        sw_strs_add(out, sw_buf_str(&text));
        sw_buf_clear(&text);
    }
    if (closed_ports_find(v, spec, &text))
        sw_strs_add(out, sw_buf_str(&text));
}

void host_ip_warn(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                  const Swarm__V1__ServiceSpec *current, struct sw_strs *out)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs seen = { 0 };
    const Swarm__V1__EndpointSpec *e = spec->endpoint;

    host_ip_warn_of_defaults(v, spec, current, out);
    for (size_t i = 0; e != NULL && i < e->n_ports && seen.n < SW_LABEL_WARNINGS_MAX; i++) {
        const Swarm__V1__PortConfig *p = e->ports[i];
        enum presence presence;
        struct sw_err why;

        if (sw_strs_has(&seen, p->host_ip))
            continue;
        sw_strs_add(&seen, p->host_ip);
        if (p->mode == SWARM__V1__PORT_CONFIG__MODE__INGRESS &&
            sw_host_ip_check_ingress(sw_host_ip_of(closed_ports_label(p, spec->annotations)),
                                     &why) < 0)
            sw_strs_take(out, sw_asprintf("%s; " SW_HOST_IP_IF_INVALID, why.msg));
        presence = presence_of(v, sw_host_ip_of(p->host_ip));
        if (presence == ABSENT || (presence == POSSIBLE && !uses_address(current, p->host_ip)))
            sw_strs_take(out, sw_asprintf("no node is known to have the address %s; a port that is "
                                          "published on it is reachable only on a node that has it",
                                          p->host_ip));
    }
}
