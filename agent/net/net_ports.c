/* SPDX-License-Identifier: Apache-2.0
 * net_ports.c - names conflicts between the routing mesh and this node's own ports.
 *
 * A container cannot publish a port that the mesh has. The other order cannot be refused, because
 * the managers do not know the ports of standalone containers. The container then keeps the port on
 * its node, and so does a listener of the host (listeners/listeners.h). Both are reported as a node
 * problem.
 *
 * Only the services in a change are checked, and only those in conflict are remembered. */
#include <stdio.h>
#include <string.h>

#include "agent/base/problem/problem.h"
#include "agent/net/net_priv.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/rules/host_ip.h"
#include "common/rules/port_conflict.h"
#include "common/rules/route.h"
#include "proto/pb.h"

#define KIND        SW_PORT_CONFLICT
#define ADDRS_SHOWN 2

static const struct {
    enum net_proto proto;
    const char *name;
} protocols[] = { { NET_TCP, "tcp" }, { NET_UDP, "udp" }, { NET_SCTP, "sctp" } };

static size_t protocol_index(const Swarm__V1__PortConfig *p)
{
    return (size_t)p->protocol % SW_ARRAY_LEN(protocols);
}

static bool has_port(const struct net_port *own, size_t n, const Swarm__V1__PortConfig *p)
{
    for (size_t i = 0; i < n; i++)
        if (own[i].published == p->published &&
            own[i].proto == protocols[protocol_index(p)].proto &&
            sw_host_ip_overlap(net_port_host(&own[i]), sw_host_ip_of(p->host_ip)))
            return true;
    return false;
}

/* ---- a container that asks for a port of the mesh -------------------------------------------- */

struct refusal {
    const struct net_attach *a;
    struct sw_err *err;
    bool named;
};

static void name_service(void *arg, const void *entry)
{
    const Swarm__V1__NetworkService *s = entry;
    struct refusal *r = arg;
    size_t len = strlen(r->err->msg);

    for (size_t i = 0; !r->named && i < s->n_ports; i++) {
        r->named = has_port(r->a->ports, r->a->n_ports, s->ports[i]);
        if (r->named)
            (void)snprintf(r->err->msg + len, sizeof(r->err->msg) - len,
                           ". Service %s publishes port %u through the routing mesh", s->name,
                           s->ports[i]->published);
    }
}

void net_ports_explain(const struct net *net, const struct net_attach *a, struct sw_err *err)
{
    const struct net_table *t = net_table_ingress(net);
    struct refusal r = { a, err, false };

    if (t != NULL && err->code == SW_E_CONFLICT && a->n_ports > 0)
        replica_each(t->replica, REPLICA_SERVICES, name_service, &r);
}

/* ---- a service that publishes a port of this node -------------------------------------------- */

static bool find_host_listener(const struct net *net, const Swarm__V1__NetworkService *s,
                               const Swarm__V1__PortConfig *p, struct sw_buf *text)
{
    const struct binding port = { .proto = (uint8_t)protocols[protocol_index(p)].proto,
                                  .port = (uint16_t)p->published };
    struct bindings same = bindings_of_port(&net->listeners.active, &port);
    SW_CLEANUP(sw_buf_fini) struct sw_buf addrs = SW_BUF_INIT;
    size_t n = 0;

    for (size_t i = 0; i < same.n; i++)
        if (sw_host_ip_overlap(same.v[i].addr, sw_host_ip_of(p->host_ip)) && ++n <= ADDRS_SHOWN)
            sw_buf_printf(&addrs, "%s%s", n > 1 ? " and " : "", sw_ip_text(same.v[i].addr).s);
    if (n > ADDRS_SHOWN)
        sw_buf_printf(&addrs, " and %zu more", n - ADDRS_SHOWN);
    if (n > 0)
        sw_buf_printf(text,
                      SW_PORT_CONFLICT_FORMAT "is not published on %s of this node, because a "
                                              "program of the host listens there; stop it or %s",
                      p->published, protocols[protocol_index(p)].name, s->name, sw_buf_str(&addrs),
                      strcmp(s->name, SW_PROXY_SERVICE) == 0
                          ? "choose another address with \"swarm https enable --host-ip\""
                          : "publish another port");
    return n > 0;
}

/* @publishers: array of const struct net_cont *. Return: true, with the description in @text. */
static bool find_conflict(const struct net *net, const struct sw_buf *publishers,
                          const Swarm__V1__NetworkService *s, struct sw_buf *text)
{
    const struct net_cont *const *conts = (const void *)publishers->data;

    for (size_t i = 0; i < s->n_ports; i++) {
        const Swarm__V1__PortConfig *p = s->ports[i];

        for (size_t k = 0; k < publishers->len / sizeof(*conts); k++) {
            if (!has_port(conts[k]->result->ports, conts[k]->result->n_ports, p))
                continue;
            sw_buf_printf(text,
                          SW_PORT_CONFLICT_FORMAT
                          "does not work on this node, because container %s "
                          "already publishes it",
                          p->published, protocols[protocol_index(p)].name, s->name,
                          conts[k]->a.container_name);
            return true;
        }
        if (find_host_listener(net, s, p, text))
            return true;
    }
    return false;
}

struct check {
    struct net *net;
    struct sw_buf publishers;
};

/* A task's host-mode port that a service update moves into the mesh is no conflict: the task is
 * about to be replaced. The managers refuse all other conflicts between services. */
static struct check check_begin(struct net *net)
{
    struct check c = { net, SW_BUF_INIT };
    const struct net_cont *cont;

    for (size_t it = 0; (cont = sw_map_next(&net->conts, &it)) != NULL;)
        if (cont->state == CONT_ATTACHED && cont->a.task == 0 && cont->result->n_ports > 0)
            sw_buf_add(&c.publishers, &cont, sizeof(cont));
    return c;
}

static void check_service(void *arg, const void *entry)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const Swarm__V1__NetworkService *s = entry;
    struct check *c = arg;

    pb_free(sw_map_del(&c->net->port_conflicts, s->key));
    if (find_conflict(c->net, &c->publishers, s, &text))
        sw_map_set(&c->net->port_conflicts, s->key, pb_clone(s));
}

/* Forget the conflicts that have ended, and report that of the newest service, which a client may
 * be waiting for. */
static void check_end(struct check *c)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_map *all = &c->net->port_conflicts;
    const Swarm__V1__NetworkService *s, *newest = NULL;
    size_t n = 0;

    for (size_t it = 0; (s = sw_map_next(all, &it)) != NULL;) {
        if (find_conflict(c->net, &c->publishers, s, &text)) {
            newest = n++ == 0 || s->key > newest->key ? s : newest;
        } else {
            pb_free(sw_map_del(all, s->key));
        }
    }
    sw_buf_clear(&text);
    if (newest != NULL && find_conflict(c->net, &c->publishers, newest, &text)) {
        if (n > 1)
            sw_buf_printf(&text, " (%zu services have such conflicts)", n);
        problem_set(KIND, 0, PROBLEM_WARNING, "%s", sw_buf_str(&text));
    } else {
        problem_clear(KIND, 0);
    }
    sw_buf_fini(&c->publishers);
}

char *net_port_conflict(struct net *net, uint64_t service)
{
    const Swarm__V1__NetworkService *s = sw_map_get(&net->port_conflicts, service);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    if (s != NULL) {
        struct check c = check_begin(net);

        (void)find_conflict(net, &c.publishers, s, &text);
        sw_buf_fini(&c.publishers);
    }
    return sw_strdup(sw_buf_str(&text));
}

void net_ports_forget(struct net *net)
{
    void *s;

    for (size_t it = 0; (s = sw_map_next(&net->port_conflicts, &it)) != NULL;)
        pb_free(s);
    sw_map_fini(&net->port_conflicts);
    problem_clear(KIND, 0);
}

void net_ports_check_all(struct net *net)
{
    const struct net_table *t = net_table_ingress(net);
    struct check c = check_begin(net);

    net_ports_forget(net);
    if (t != NULL)
        replica_each(t->replica, REPLICA_SERVICES, check_service, &c);
    check_end(&c);
}

void net_ports_check_diff(struct net *net, const Swarm__V1__NetworkTableDiff *d)
{
    struct check c;

    if (d->n_services + d->n_removed_services == 0)
        return;
    c = check_begin(net);
    for (size_t i = 0; i < d->n_removed_services; i++)
        pb_free(sw_map_del(&net->port_conflicts, d->removed_services[i]));
    for (size_t i = 0; i < d->n_services; i++)
        check_service(&c, d->services[i]);
    check_end(&c);
}

void net_ports_check_again(struct net *net)
{
    struct check c;

    if (net->port_conflicts.len == 0)
        return;
    c = check_begin(net);
    check_end(&c);
}

/* ---- listeners of the host ------------------------------------------------------------------- */

static void add_saved(void *listeners, const void *service)
{
    listeners_add_saved(listeners, service);
}

void net_ports_load(struct net *net)
{
    const struct net_table *t = net_table_ingress(net);

    if (t != NULL)
        replica_each(t->replica, REPLICA_SERVICES, add_saved, &net->kern->listeners);
}

static void listeners_run(struct net_job *j)
{
    j->result = listeners_check(j->net->kern, sw_mono_ns() / SW_NS_PER_S, &j->err);
}

static void listeners_done(struct net_job *j)
{
    if (j->result < 0)
        net_failed(j->net, "cannot update the rules for the host's listeners", &j->err);
    j->net->listeners.checking = false;
}

void net_ports_fire(void *arg)
{
    struct net *net = arg;

    if (net->listeners.checking)
        return;
    net->listeners.checking = true;
    net_job_submit(net, NULL, listeners_run, listeners_done);
}

void net_ports_after_job(struct net *net)
{
    const struct listeners *from = &net->kern->listeners;
    uint64_t interval_ms = listeners_interval_ms(from);
    struct net_listeners *l = &net->listeners;

    if (interval_ms != 0 && !net->closing && !sw_timer_is_running(&l->timer))
        sw_timer_start(&l->timer, interval_ms);
    if (l->version == from->version)
        return;
    l->version = from->version;
    bindings_fini(&l->active);
    for (size_t i = 0; i < from->reservations.n; i++)
        if (!from->reservations.v[i].released && !from->reservations.v[i].of_container)
            bindings_add(&l->active, from->reservations.v[i]);
    net_ports_check_all(net);
}
