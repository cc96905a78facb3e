/* SPDX-License-Identifier: Apache-2.0
 * check_node.c - compares a node's tasks and tables with the committed state. The expected contents
 * are derived here from the objects, without any code of manager/dispatcher. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "manager/dispatcher/tables.h"
#include "manager/view/status.h"
#include "proto/pb.h"
#include "tests/sim/oracle_dependency.h"
#include "tests/sim/system/cluster.h"

#define EACH(o, kind)                                                                              \
    for (const struct view_object *o = view_after(cluster.committed, kind, 0); o != NULL;          \
         o = view_after(cluster.committed, kind, o->key))

static bool is_live(const Swarm__V1__Task *t)
{
    return t->node != 0 && status_state(t) >= SWARM__V1__TASK_STATE__TASK_ASSIGNED &&
           !status_ended(t);
}

/* ---- tasks ----------------------------------------------------------------------------------- */

struct task_count {
    const struct node *node;
    unsigned live, running;
};

/* The leader may give a task its service's later placement, which is of no concern to the node. */
static bool same_for_node(Swarm__V1__TaskSpec a, Swarm__V1__TaskSpec b)
{
    a.placement = b.placement = NULL;
    return pb_equal(&a, &b);
}

static void check_task(void *arg, const struct worker_task *w)
{
    struct task_count *count = arg;
    const char *name = count->node->host.name;
    const Swarm__V1__AssignedTask *a = w->assigned;
    const struct view_task *t = view_task(cluster.committed, a->key);
    bool runs = containers_task_runs(count->node->containers, a->key);
    bool same;

    if (t == NULL || t->node != node_object(count->node))
        sim_fail("assignment: %s keeps task %" PRIu64 ", which is not its own", name, a->key);
    if (runs != (status_state(t->t) == SWARM__V1__TASK_STATE__TASK_RUNNING) &&
        !oracle_may_wait_after_reboot(cluster.committed, t))
        sim_fail("O10: the container of task %" PRIu64 " on %s %s, but its state is %d", a->key,
                 name, runs ? "runs" : "does not run", (int)status_state(t->t));
    count->running += runs;
    if (!is_live(t->t))
        return;
    count->live++;
    same = a->desired == t->t->desired && a->slot == t->t->slot &&
           a->n_networks == t->t->n_networks && same_for_node(*a->spec, *view_task_spec(t, NULL));
    for (size_t i = 0; same && i < a->n_networks; i++)
        same = pb_equal(a->networks[i], t->t->networks[i]);
    if (!same)
        sim_fail("assignment: task %" PRIu64 " on %s differs from the leader's", a->key, name);
}

static void check_tasks(struct node *n, const struct view_node *self)
{
    struct task_count count = { n, 0, 0 };
    unsigned live = 0;

    worker_each(n->worker, check_task, &count);
    sw_list_each(l, &self->tasks) live += is_live(sw_list_entry(l, struct view_task, of_node)->t);
    if (count.live != live)
        sim_fail("assignment: %s has %u of its %u tasks", n->host.name, count.live, live);
    if (count.running != containers_running(n->containers))
        sim_fail("assignment: %s runs a container without a task", n->host.name);
}

/* ---- networks -------------------------------------------------------------------------------- */

static uint32_t address_on(const Swarm__V1__Task *t, uint64_t network)
{
    for (size_t i = 0; is_live(t) && i < t->n_networks; i++) {
        if (t->networks[i]->network == network)
            return t->networks[i]->addr;
    }
    return 0;
}

static bool has_task_on(const struct view_node *n, uint64_t network)
{
    sw_list_each(l, &n->tasks)
    {
        if (address_on(sw_list_entry(l, struct view_task, of_node)->t, network) != 0)
            return true;
    }
    return false;
}

static bool is_member(const struct view_node *n, const Swarm__V1__Network *net)
{
    return net->spec->ingress || has_task_on(n, net->meta->key);
}

/* A task keeps its endpoint until it ends, even if its service has been removed. */
static void expect_endpoint(struct sw_map *entries, const struct view_task *t, uint64_t network)
{
    Swarm__V1__NetworkEndpoint e = SWARM__V1__NETWORK_ENDPOINT__INIT;

    e.addr = address_on(t->t, network);
    if (e.addr == 0)
        return;
    e.task_id = t->o->id;
    e.task = t->o->key;
    e.service = t->t->service;
    e.node = t->t->node;
    e.serving = status_state(t->t) == SWARM__V1__TASK_STATE__TASK_RUNNING &&
                !t->t->status->stopping && status_wanted(t->t) && t->node != NULL &&
                t->node->n->status->state != SWARM__V1__NODE_STATE__NODE_DOWN;
    e.starting = status_current_state(t->t) == SWARM__V1__TASK_STATE__TASK_STARTING &&
                 status_wanted(t->t) && t->node != NULL &&
                 t->node->n->status->state != SWARM__V1__NODE_STATE__NODE_DOWN;
    entries_put_endpoint(entries, &e);
}

static bool has_endpoint_on(const struct view_service *s, uint64_t network)
{
    sw_list_each(l, &s->tasks)
    {
        if (address_on(sw_list_entry(l, struct view_task, of_service)->t, network) != 0)
            return true;
    }
    return false;
}

static void expect_service(struct sw_map *entries, const struct view_service *s,
                           const Swarm__V1__Network *net)
{
    Swarm__V1__NetworkService out = SWARM__V1__NETWORK_SERVICE__INIT;
    const Swarm__V1__Endpoint *endpoint = s->s->endpoint;
    const Swarm__V1__TaskSpec *spec = s->s->spec->task;
    bool shown = has_endpoint_on(s, net->meta->key);
    Swarm__V1__PortConfig *ports[8];

    out.key = s->o->key;
    out.name = s->s->spec->annotations->name;
    out.ports = ports;
    for (size_t i = 0; i < spec->n_networks; i++)
        shown |= spec->networks[i]->network == net->meta->key;
    for (size_t i = 0; endpoint != NULL && i < endpoint->n_vips; i++) {
        if (endpoint->vips[i]->network == net->meta->key)
            out.vip = endpoint->vips[i]->addr;
    }
    for (size_t i = 0; net->spec->ingress && endpoint != NULL && i < endpoint->n_ports; i++) {
        if (endpoint->ports[i]->mode == SWARM__V1__PORT_CONFIG__MODE__INGRESS &&
            endpoint->ports[i]->published != 0 && out.n_ports < SW_ARRAY_LEN(ports))
            ports[out.n_ports++] = endpoint->ports[i];
    }
    out.replacing = tables_service_is_replacing(cluster.committed, s->s);
    if (shown || out.vip != 0 || (out.replacing && net->spec->ingress && s->s->n_routes > 0))
        entries_put_service(entries, &out);
}

static void expect_handovers(struct sw_map *entries)
{
    resource_each(r, cluster.committed, RESOURCE_STACK)
    {
        const Swarm__V1__Stack *stack = stack_of(cluster.committed, r);
        const Swarm__V1__StackHandover *h;

        for (size_t i = 0; (h = stack_handover_at(stack, i)) != nullptr; i++) {
            Swarm__V1__NetworkService out = SWARM__V1__NETWORK_SERVICE__INIT;

            out.key = h->service;
            out.name = h->name;
            out.n_ports = h->n_ports;
            out.ports = h->ports;
            out.replacing = true;
            entries_put_service(entries, &out);
        }
    }
}

static void expect_peer(struct sw_map *peers, const Swarm__V1__Node *n)
{
    Swarm__V1__DataPeer p = SWARM__V1__DATA_PEER__INIT;

    if (n->n_data_keys == 0)
        return;
    p.node = n->meta->key;
    p.data_addr = n->description->data_addr;
    p.public_key = n->certificate->public_key;
    p.keys = n->data_keys;
    p.n_keys = n->n_data_keys;
    entries_put_peer(peers, &p);
}

static void expect_node(struct sw_map *entries, const Swarm__V1__Node *n,
                        const Swarm__V1__Network *net)
{
    Swarm__V1__NetworkNode out = SWARM__V1__NETWORK_NODE__INIT;

    out.key = n->meta->key;
    out.data_addr = n->description->data_addr;
    out.data_port = n->description->data_port;
    out.down = n->status != NULL && n->status->state == SWARM__V1__NODE_STATE__NODE_DOWN;
    for (size_t i = 0; i < n->n_network_addrs; i++) {
        if (n->network_addrs[i]->network == net->meta->key)
            out.addr = n->network_addrs[i]->addr;
    }
    entries_put_node(entries, &out);
}

static bool is_small_cluster(void)
{
    return view_count(cluster.committed, VIEW_NODE) <= cluster.plan.small_cluster;
}

/* In a large cluster, two workers without a task on the ingress network do not know each other. */
static bool sees(const struct view_node *self, const struct view_node *other,
                 const Swarm__V1__Network *net)
{
    if (has_task_on(other, net->meta->key) || other == self)
        return true;
    return net->spec->ingress && (is_small_cluster() || has_task_on(self, net->meta->key) ||
                                  self->n->role == SWARM__V1__NODE_ROLE__MANAGER ||
                                  other->n->role == SWARM__V1__NODE_ROLE__MANAGER);
}

static void check_network(const struct node *n, const Swarm__V1__Network *net, struct sw_map *peers)
{
    const struct table *actual = sw_map_get(&n->tables.networks, net->meta->key);
    const struct view_node *self = node_object(n);
    Swarm__V1__NetworkTable settings = SWARM__V1__NETWORK_TABLE__INIT;
    struct sw_map expected;
    char what[96];

    (void)snprintf(what, sizeof(what), "tables: network %s on %s", net->spec->annotations->name,
                   n->host.name);
    if (actual == NULL)
        sim_fail("%s is missing", what);
    sw_map_init(&expected);
    settings.name = net->spec->annotations->name;
    settings.subnet = net->subnet;
    settings.subnet_len = net->subnet_len;
    settings.n_more_subnets = net->n_more_subnets;
    settings.gateway = net->gateway;
    settings.vni = net->vni;
    settings.encrypted = net->spec->encrypted;
    entries_put_settings(&expected, &settings);
    EACH(o, VIEW_TASK)
    {
        expect_endpoint(&expected, view_as_task(o), net->meta->key);
    }
    EACH(o, VIEW_SERVICE)
    {
        expect_service(&expected, view_as_service(o), net);
    }
    if (net->spec->ingress)
        expect_handovers(&expected);
    EACH(o, VIEW_NODE)
    {
        if (!sees(self, view_as_node(o), net))
            continue;
        expect_node(&expected, view_as_node(o)->n, net);
        expect_peer(peers, view_as_node(o)->n);
    }
    entries_compare(&actual->entries, &expected, what);
    entries_clear(&expected);
}

static void expect_epochs(struct sw_map *entries)
{
    const Swarm__V1__Cluster *c = view_cluster(cluster.committed);
    Swarm__V1__DataPlaneKeys keys = SWARM__V1__DATA_PLANE_KEYS__INIT;

    keys.epochs = c->epochs;
    keys.n_epochs = c->n_epochs;
    for (size_t i = 0; i < c->n_epochs; i++) {
        if (i == 0 || c->epochs[i]->send_ns != 0)
            keys.send_epoch = c->epochs[i]->epoch;
    }
    entries_put_epochs(entries, &keys);
}

static void check_networks_and_keys(const struct node *n, const struct view_node *self)
{
    struct sw_map keys;
    size_t networks = 0;
    char what[64];

    sw_map_init(&keys);
    EACH(o, VIEW_NETWORK)
    {
        const Swarm__V1__Network *net = view_network(cluster.committed, o->key);

        if (net->vni == 0 || !is_member(self, net))
            continue;
        check_network(n, net, &keys);
        networks++;
    }
    if (n->tables.networks.len != networks)
        sim_fail("tables: %s has %zu networks, but should have %zu", n->host.name,
                 n->tables.networks.len, networks);
    expect_epochs(&keys);
    (void)snprintf(what, sizeof(what), "tables: keys on %s", n->host.name);
    entries_compare(&n->tables.keys.entries, &keys, what);
    entries_clear(&keys);
}

/* In a large cluster, a worker that has no image to serve needs to know only the present and former managers. */
static void check_node_list(const struct node *n, const Swarm__V1__Node *self)
{
    bool all = is_small_cluster() || self->role == SWARM__V1__NODE_ROLE__MANAGER ||
               self->description->n_images > 0;
    struct sw_map expected;
    char what[64];

    sw_map_init(&expected);
    EACH(o, VIEW_NODE)
    {
        const Swarm__V1__Node *other = view_as_node(o)->n;
        Swarm__V1__NodeListEntry e = SWARM__V1__NODE_LIST_ENTRY__INIT;

        e.node_id = other->meta->id;
        e.min_serial = other->certificate->min_serial;
        e.ended_serial = other->certificate->ended_serial;
        if (all || other->role == SWARM__V1__NODE_ROLE__MANAGER || e.min_serial != 0)
            entries_put_listed(&expected, &e);
    }
    (void)snprintf(what, sizeof(what), "tables: node list on %s", n->host.name);
    entries_compare(&n->tables.node_list.entries, &expected, what);
    entries_clear(&expected);
}

void check_node_at_rest(struct node *n)
{
    const struct view_node *self = node_object(n);

    if (n->retired)
        return;
    if (n->session == NULL)
        sim_fail("liveness: %s has not joined", n->host.name);
    EACH(o, VIEW_NODE)
    {
        if (view_as_node(o) != self && node_machine_of(view_as_node(o)) == n)
            sim_fail("O11: %s has a second node", n->host.name);
    }
    if (self == NULL) {
        if (session_is_up(n->session))
            sim_fail("O11: %s was removed, but has a session", n->host.name);
        return;
    }
    if (!session_is_up(n->session) || self->n->status->state != SWARM__V1__NODE_STATE__NODE_READY)
        sim_fail("liveness: %s has no session or is not ready", n->host.name);
    if (n->is_manager != (self->n->spec->desired_role == SWARM__V1__NODE_ROLE__MANAGER))
        sim_fail("liveness: %s does not have the role that it should have", n->host.name);
    check_tasks(n, self);
    check_networks_and_keys(n, self);
    check_node_list(n, self->n);
}
