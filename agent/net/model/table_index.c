/* SPDX-License-Identifier: Apache-2.0
 * table_index.c - a change has four steps: select the addresses and services that it can affect,
 * make a table of them, change the index, and make a second table of the same selection. */
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "agent/net/model/table_index_priv.h"
#include "common/base/array.h"
#include "proto/network_subnets.h"
#include "proto/pb.h"

/* ---- addresses, nodes and services are created on first use ---------------------------------- */

static void *add_zeroed(struct sw_map *map, uint64_t key, size_t size)
{
    void *p = sw_calloc(1, size);

    sw_map_set(map, key, p);
    return p;
}

static struct index_addr *addr_get(struct table_index *x, uint32_t addr)
{
    struct index_addr *a = sw_map_get(&x->addrs, addr);

    if (a == NULL) {
        a = add_zeroed(&x->addrs, addr, sizeof(*a));
        a->addr = addr;
        sw_list_init(&a->endpoints);
        sw_list_init(&a->nodes);
    }
    return a;
}

static void addr_release(struct table_index *x, struct index_addr *a)
{
    if (a != NULL && sw_list_empty(&a->endpoints) && sw_list_empty(&a->nodes))
        sw_free(sw_map_del(&x->addrs, a->addr));
}

static bool is_silent(const struct table_index *x, uint64_t node)
{
    return x->silent != NULL && sw_map_get(x->silent, node) != NULL;
}

static struct index_node *node_get(struct table_index *x, uint64_t key)
{
    struct index_node *n = sw_map_get(&x->nodes, key);

    if (n == NULL) {
        n = add_zeroed(&x->nodes, key, sizeof(*n));
        n->key = key;
        n->silent = is_silent(x, key);
        sw_list_init(&n->of_addr);
        sw_list_init(&n->endpoints);
    }
    return n;
}

static void node_release(struct table_index *x, struct index_node *n)
{
    if (!n->listed && sw_list_empty(&n->endpoints))
        sw_free(sw_map_del(&x->nodes, n->key));
}

static struct index_service *service_get(struct table_index *x, uint64_t key)
{
    struct index_service *s = sw_map_get(&x->services, key);

    if (s == NULL) {
        s = add_zeroed(&x->services, key, sizeof(*s));
        s->key = key;
        sw_list_init(&s->endpoints);
    }
    return s;
}

/* ---- claims of VIPs and ports ---------------------------------------------------------------- */

static void claim_remove(struct table_index *x, uint64_t claim, uint64_t service)
{
    struct index_claim *c = sw_map_get(&x->claims, claim);

    if (c == NULL)
        return;
    for (size_t i = c->n; i-- > 0;)
        if (c->services[i] == service)
            c->services[i] = c->services[--c->n];
    if (c->n > 0)
        return;
    sw_free(c->services);
    sw_free(sw_map_del(&x->claims, claim));
}

static void claim_add(struct table_index *x, uint64_t claim, uint64_t service)
{
    struct index_claim *c = sw_map_get(&x->claims, claim);

    if (c == NULL)
        c = add_zeroed(&x->claims, claim, sizeof(*c));
    sw_array_grow(c->services, c->n, 1);
    c->services[c->n++] = service;
}

/* ---- entries --------------------------------------------------------------------------------- */

static void service_release(struct table_index *x, struct index_service *s)
{
    if (s->listed || !sw_list_empty(&s->endpoints))
        return;
    claim_remove(x, claim_of_vip(s->vip), s->key);
    sw_free(sw_map_del(&x->services, s->key));
}

static void endpoint_free(struct table_index *x, struct index_endpoint *e)
{
    if (e == NULL)
        return;
    sw_list_del(&e->of_addr);
    sw_list_del(&e->of_node);
    sw_list_del(&e->of_service);
    addr_release(x, e->at);
    node_release(x, e->node);
    service_release(x, e->service);
    sw_free(e);
}

static void endpoint_set(struct table_index *x, const Swarm__V1__NetworkEndpoint *m)
{
    size_t size = strlen(m->task_id) + 1;
    struct index_endpoint *e = sw_calloc(1, sizeof(*e) + size);

    memcpy(e->task_id, m->task_id, size);
    e->serving = m->serving;
    e->fallback = m->fallback;
    e->listens = m->listens;
    e->stop_s = m->stop_s;
    e->at = addr_get(x, m->addr);
    e->node = node_get(x, m->node);
    e->service = service_get(x, m->service);
    sw_list_push_back(&e->at->endpoints, &e->of_addr);
    sw_list_push_back(&e->node->endpoints, &e->of_node);
    sw_list_push_back(&e->service->endpoints, &e->of_service);
    endpoint_free(x, sw_strmap_del(&x->endpoints, e->task_id));
    sw_strmap_set(&x->endpoints, e->task_id, e);
}

static void node_remove(struct table_index *x, uint64_t key)
{
    struct index_node *n = sw_map_get(&x->nodes, key);

    if (n == NULL)
        return;
    sw_list_del(&n->of_addr);
    addr_release(x, sw_steal(n->at));
    n->dst = (struct sw_ip){ 0 };
    n->listed = n->ip6 = false;
    node_release(x, n);
}

static void node_set(struct table_index *x, const Swarm__V1__NetworkNode *m)
{
    struct index_node *n;

    node_remove(x, m->key);
    n = node_get(x, m->key);
    n->listed = true;
    n->down = m->down;
    n->ip6 = m->ipv6;
    if (!sw_ip_parse(m->data_addr, &n->dst))
        n->dst = (struct sw_ip){ 0 };
    if (m->addr == 0)
        return;
    n->at = addr_get(x, m->addr);
    sw_list_push_back(&n->at->nodes, &n->of_addr);
}

/* Return: false if @text is neither empty nor an address. */
static bool port_parse_host(const char *text, struct table_port *out)
{
    out->families = TABLE_IP4 | TABLE_IP6;
    if (!sw_ip_parse(text, &out->host))
        return text[0] == '\0';
    out->families = out->host.len == 16 ? TABLE_IP6 : TABLE_IP4;
    if (sw_ip_equal(out->host, (struct sw_ip){ .len = out->host.len }))
        out->host = (struct sw_ip){ 0 };
    return true;
}

/* Return: false if @m is not a valid port of the routing mesh. */
static bool port_parse(const Swarm__V1__PortConfig *m, struct table_port *out)
{
    if (m->mode != SWARM__V1__PORT_CONFIG__MODE__INGRESS || m->published == 0 ||
        m->published > UINT16_MAX || m->target == 0 || m->target > UINT16_MAX)
        return false;
    out->proto = m->protocol == SWARM__V1__PORT_CONFIG__PROTOCOL__UDP    ? IPPROTO_UDP
                 : m->protocol == SWARM__V1__PORT_CONFIG__PROTOCOL__SCTP ? IPPROTO_SCTP
                                                                         : IPPROTO_TCP;
    out->published = (uint16_t)m->published;
    out->target = (uint16_t)m->target;
    out->follows_firewall =
        m->source == SWARM__V1__PORT_CONFIG__SOURCE__DEFAULT && m->host_ip[0] == '\0';
    return port_parse_host(m->host_ip, out);
}

/* The default address of a database's port stands for the loopback addresses of both families. */
static void service_add_port(struct index_service *s, const Swarm__V1__PortConfig *m)
{
    struct table_port *p = &s->ports[s->n_ports];

    if (!port_parse(m, p))
        return;
    s->n_ports++;
    if (m->source != SWARM__V1__PORT_CONFIG__SOURCE__DEFAULT || p->follows_firewall)
        return;
    p[1] = p[0];
    s->n_ports += port_parse_host("::1", &p[1]);
}

static int compare_ports(const void *a, const void *b)
{
    const struct table_port *p = a;
    const struct table_port *q = b;
    uint64_t x = claim_of_port(p->proto, p->published);
    uint64_t y = claim_of_port(q->proto, q->published);

    return (x > y) - (x < y);
}

static void service_clear_ports(struct table_index *x, struct index_service *s)
{
    for (size_t i = 0; i < s->n_ports; i++)
        claim_remove(x, claim_of_port(s->ports[i].proto, s->ports[i].published), s->key);
    sw_free(sw_steal(s->ports));
    s->n_ports = 0;
}

/* The VIP stays while the service has endpoints, so that they can finish their connections. */
static void service_remove(struct table_index *x, uint64_t key)
{
    struct index_service *s = sw_map_get(&x->services, key);

    if (s == NULL)
        return;
    service_clear_ports(x, s);
    s->listed = false;
    service_release(x, s);
}

static void service_set(struct table_index *x, const Swarm__V1__NetworkService *m)
{
    struct index_service *s = service_get(x, m->key);

    service_clear_ports(x, s);
    claim_remove(x, claim_of_vip(s->vip), s->key);
    s->listed = true;
    s->vip = m->vip;
    s->vip6 = service_vip6(m);
    s->prefer_local = m->prefer_local;
    s->replacing = m->replacing;
    if (m->n_ports > 0)
        s->ports = sw_calloc(2 * m->n_ports, sizeof(*s->ports));
    for (size_t i = 0; i < m->n_ports; i++)
        service_add_port(s, m->ports[i]);
    if (s->n_ports > 1)
        qsort(s->ports, s->n_ports, sizeof(*s->ports), compare_ports);
    s->was_balanced = s->was_balanced || index_service_is_balanced(s);
    if (s->vip != 0)
        claim_add(x, claim_of_vip(s->vip), s->key);
    for (size_t i = 0; i < s->n_ports; i++)
        claim_add(x, claim_of_port(s->ports[i].proto, s->ports[i].published), s->key);
}

static void apply(struct table_index *x, const Swarm__V1__NetworkTableDiff *d)
{
    for (size_t i = 0; i < d->n_removed_endpoints; i++)
        endpoint_free(x, sw_strmap_del(&x->endpoints, d->removed_endpoints[i]));
    for (size_t i = 0; i < d->n_removed_services; i++)
        service_remove(x, d->removed_services[i]);
    for (size_t i = 0; i < d->n_removed_nodes; i++)
        node_remove(x, d->removed_nodes[i]);
    for (size_t i = 0; i < d->n_services; i++)
        service_set(x, d->services[i]);
    for (size_t i = 0; i < d->n_nodes; i++)
        node_set(x, d->nodes[i]);
    for (size_t i = 0; i < d->n_endpoints; i++)
        endpoint_set(x, d->endpoints[i]);
    x->settings->version = d->version;
}

/* ---- what a change can affect ---------------------------------------------------------------- */

static void select_backend(const struct index_service *service, bool serving,
                           struct index_selection *s)
{
    if (service != NULL && serving && index_service_is_balanced(service))
        index_select(&s->services, service->key);
}

/* Endpoints that do not serve are included, because they can be in the list of silent ones. */
static void select_backends_on(const struct index_node *n, struct index_selection *s)
{
    sw_list_each(l, &n->endpoints)
    {
        const struct index_endpoint *e = sw_list_entry(l, struct index_endpoint, of_node);

        select_backend(e->service, true, s);
    }
}

static void select_node(const struct table_index *x, uint64_t key, struct index_selection *s)
{
    const struct index_node *n = sw_map_get(&x->nodes, key);

    if (n == NULL)
        return;
    if (n->at != NULL)
        index_select(&s->addrs, n->at->addr);
    sw_list_each(l, &n->endpoints)
    {
        index_select(&s->addrs, sw_list_entry(l, struct index_endpoint, of_node)->at->addr);
    }
}

/* @ip6: whether the node has IPv6 after the change. */
static void select_changed_node(const struct table_index *x, uint64_t key, bool ip6,
                                struct index_selection *s)
{
    const struct index_node *n = sw_map_get(&x->nodes, key);

    select_node(x, key, s);
    if (n != NULL && x->settings->ingress && n->ip6 != ip6)
        select_backends_on(n, s);
}

static void select_claim(const struct table_index *x, uint64_t claim, struct index_selection *s)
{
    const struct index_claim *c = sw_map_get(&x->claims, claim);

    for (size_t i = 0; c != NULL && i < c->n; i++)
        index_select(&s->services, c->services[i]);
}

static void select_service(const struct table_index *x, uint64_t key, struct index_selection *s)
{
    const struct index_service *service = sw_map_get(&x->services, key);

    index_select(&s->services, key);
    if (service == NULL)
        return;
    index_select(&s->addrs, service->vip);
    select_claim(x, claim_of_vip(service->vip), s);
    for (size_t i = 0; i < service->n_ports; i++)
        select_claim(x, claim_of_port(service->ports[i].proto, service->ports[i].published), s);
}

static void select_endpoint(const struct table_index *x, const char *task_id,
                            struct index_selection *s)
{
    const struct index_endpoint *e = sw_strmap_get(&x->endpoints, task_id);

    if (e == NULL)
        return;
    index_select(&s->addrs, e->at->addr);
    select_backend(e->service, e->serving || e->fallback || e->stop_s != 0, s);
    if (!e->service->listed && e->service->vip != 0)
        select_service(x, e->service->key, s);
}

static void select_new_service(const struct table_index *x, const Swarm__V1__NetworkService *m,
                               struct index_selection *s)
{
    struct table_port port;

    select_service(x, m->key, s);
    index_select(&s->addrs, m->vip);
    select_claim(x, claim_of_vip(m->vip), s);
    for (size_t i = 0; i < m->n_ports; i++)
        if (port_parse(m->ports[i], &port))
            select_claim(x, claim_of_port(port.proto, port.published), s);
}

static void select_diff(const struct table_index *x, const Swarm__V1__NetworkTableDiff *d,
                        struct index_selection *s)
{
    for (size_t i = 0; i < d->n_removed_endpoints; i++)
        select_endpoint(x, d->removed_endpoints[i], s);
    for (size_t i = 0; i < d->n_removed_services; i++)
        select_service(x, d->removed_services[i], s);
    for (size_t i = 0; i < d->n_removed_nodes; i++)
        select_changed_node(x, d->removed_nodes[i], false, s);
    for (size_t i = 0; i < d->n_services; i++)
        select_new_service(x, d->services[i], s);
    for (size_t i = 0; i < d->n_nodes; i++) {
        select_changed_node(x, d->nodes[i]->key, d->nodes[i]->ipv6, s);
        index_select(&s->addrs, d->nodes[i]->addr);
    }
    for (size_t i = 0; i < d->n_endpoints; i++) {
        const Swarm__V1__NetworkEndpoint *e = d->endpoints[i];

        select_endpoint(x, e->task_id, s);
        index_select(&s->addrs, e->addr);
        select_backend(sw_map_get(&x->services, e->service),
                       e->serving || e->fallback || e->stop_s != 0, s);
    }
}

/* ---- interface ------------------------------------------------------------------------------- */

void table_index_change(struct table_index *x, const Swarm__V1__NetworkTableDiff *d,
                        struct table **old, struct table **new)
{
    SW_CLEANUP(index_selection_fini) struct index_selection s = { 0 };

    select_diff(x, d, &s);
    *old = index_view(x, &s);
    apply(x, d);
    *new = index_view(x, &s);
}

void table_index_silence(struct table_index *x, const uint64_t *nodes, size_t n, struct table **old,
                         struct table **new)
{
    SW_CLEANUP(index_selection_fini) struct index_selection s = { 0 };
    struct index_node *node;
    bool affected;

    for (size_t i = 0; i < n; i++)
        if ((node = sw_map_get(&x->nodes, nodes[i])) != NULL &&
            node->silent != is_silent(x, node->key))
            select_backends_on(node, &s);
    affected = s.services.len > 0 || sw_buf_failed(&s.services);
    *old = affected ? index_view(x, &s) : NULL;
    for (size_t i = 0; i < n; i++)
        if ((node = sw_map_get(&x->nodes, nodes[i])) != NULL)
            node->silent = is_silent(x, node->key);
    *new = affected ? index_view(x, &s) : NULL;
}

struct table *table_index_nodes_view(const struct table_index *x, const uint64_t *nodes, size_t n)
{
    SW_CLEANUP(index_selection_fini) struct index_selection s = { 0 };

    for (size_t i = 0; i < n; i++)
        select_node(x, nodes[i], &s);
    return index_view(x, &s);
}

int table_index_new(struct table_index **out, const Swarm__V1__NetworkTableDiff *d,
                    uint64_t node_key, const struct sw_map *silent, struct sw_err *err)
{
    struct table_index *x;
    Swarm__V1__NetworkTable settings = *d->settings;

    settings.n_endpoints = settings.n_services = settings.n_nodes = 0;
    if (table_check_diff(&settings, d, err) < 0)
        return err->code;
    x = sw_calloc(1, sizeof(*x));
    x->node_key = node_key;
    x->silent = silent;
    x->settings = pb_clone(&settings);
    apply(x, d);
    *out = x;
    return 0;
}

static void free_values(struct sw_map *map)
{
    void *p;

    for (size_t it = 0; (p = sw_map_next(map, &it)) != NULL;)
        sw_free(p);
    sw_map_fini(map);
}

void table_index_free(struct table_index *x)
{
    struct index_service *s;
    struct index_claim *c;

    if (x == NULL)
        return;
    for (size_t it = 0; (s = sw_map_next(&x->services, &it)) != NULL;)
        sw_free(s->ports);
    for (size_t it = 0; (c = sw_map_next(&x->claims, &it)) != NULL;)
        sw_free(c->services);
    free_values(&x->addrs);
    free_values(&x->nodes);
    free_values(&x->services);
    free_values(&x->endpoints);
    free_values(&x->claims);
    pb_free(x->settings);
    sw_free(x);
}
