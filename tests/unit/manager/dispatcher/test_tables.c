/* SPDX-License-Identifier: Apache-2.0
 * The network tables and data plane peers that nodes receive. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "common/rules/label.h"
#include "manager/dispatcher/tables.h"
#include "proto/pb.h"
#include "tests/sim/model.h"
#include "tests/unit/manager/dispatcher/expected.h"

#define GIB (1ll << 30)
#define CPU 1000000000ll

static unsigned serving(struct model *m, uint64_t net, size_t *endpoints)
{
    Swarm__V1__NetworkTable *t = expected_network(m->view, view_network(m->view, net));
    unsigned n = 0;

    assert_non_null(t);
    *endpoints = t->n_endpoints;
    for (size_t i = 0; i < t->n_endpoints; i++)
        n += t->endpoints[i]->serving;
    pb_free(t);
    return n;
}

/* The task is still wanted, since its node may return, but it gets no traffic until then. */
static void tasks_on_a_down_node_are_not_serving(void **state)
{
    struct model m;
    Swarm__V1__Service *s = build_service("web", 2);
    uint64_t nodes[2];
    uint64_t net;
    size_t endpoints;

    (void)state;
    model_init(&m, 5);
    nodes[0] = model_node(&m, "n0", CPU, GIB);
    nodes[1] = model_node(&m, "n1", CPU, GIB);
    net = model_network(&m, "front", "");
    build_network(s, net);
    build_placement(s)->max_replicas = 1;
    (void)model_create(&m, VIEW_SERVICE, s);
    model_run(&m);
    assert_int_equal(serving(&m, net, &endpoints), 2);
    model_node_state(&m, nodes[0], NODE_STATE(DOWN));
    model_run(&m);
    assert_int_equal(serving(&m, net, &endpoints), 1);
    assert_int_equal(endpoints, 2);
    model_node_state(&m, nodes[0], NODE_STATE(READY));
    model_run(&m);
    assert_int_equal(serving(&m, net, &endpoints), 2);
    model_fini(&m);
}

static void *edit(struct model *m, struct txn **x, uint64_t key)
{
    *x = model_begin(m);
    return txn_edit(*x, view_object(m->view, key));
}

static uint64_t reachable_node(struct model *m)
{
    uint64_t key = model_node(m, "n0", 4 * CPU, 8 * GIB);
    struct txn *x;
    Swarm__V1__Node *n = edit(m, &x, key);

    assert_int_equal(pb_set_string(&n->description->data_addr, "192.0.2.1"), 0);
    n->description->data_port = 4790;
    n->description->data_workers = 2;
    model_commit(m, x);
    return key;
}

static void a_table_has_all_that_a_network_needs(void **state)
{
    struct model m;
    Swarm__V1__Service *s = build_service("web", 1);
    Swarm__V1__NetworkTable *t;
    const Swarm__V1__NetworkEndpoint *e;
    Swarm__V1__Network *n;
    uint64_t node, net, web;
    struct txn *x;

    (void)state;
    model_init(&m, 5);
    node = reachable_node(&m);
    net = model_network(&m, "front", "10.5.0.0/24");
    n = edit(&m, &x, net);
    n->spec->encrypted = n->spec->internal = true;
    n->spec->mtu = 1400;
    model_commit(&m, x);
    build_network(s, net);
    assert_int_equal(pb_set_string(&s->spec->task->container->hostname, "box"), 0);
    web = model_create(&m, VIEW_SERVICE, s);
    model_run(&m);

    t = expected_network(m.view, view_network(m.view, net));
    assert_string_equal(t->name, "front");
    assert_string_equal(t->id, view_object(m.view, net)->id);
    assert_int_equal(t->subnet, 0x0a050000);
    assert_int_equal(t->subnet_len, 24);
    assert_int_equal(t->gateway, 0x0a050001);
    assert_int_equal(t->vni, view_network(m.view, net)->vni);
    assert_int_equal(t->mtu, 1400);
    assert_true(t->encrypted && t->internal && !t->ingress);
    assert_int_equal(t->n_endpoints, 1);
    e = t->endpoints[0];
    assert_int_equal(e->task, model_in_slot(&m, web, 1));
    assert_int_equal(e->service, web);
    assert_int_equal(e->node, node);
    assert_int_equal(e->addr, model_task(&m, e->task)->networks[0]->addr);
    assert_string_equal(e->task_id, view_object(m.view, e->task)->id);
    assert_string_equal(e->hostname, "box");
    assert_memory_equal(e->container_name, "web.1.", 6);
    assert_int_equal(t->n_services, 1);
    assert_int_equal(t->services[0]->key, web);
    assert_string_equal(t->services[0]->name, "web");
    assert_int_equal(t->services[0]->vip >> 8, 0x0a0500);
    assert_int_not_equal(t->services[0]->vip, e->addr);
    assert_int_equal(t->n_nodes, 1);
    assert_int_equal(t->nodes[0]->key, node);
    assert_string_equal(t->nodes[0]->data_addr, "192.0.2.1");
    assert_int_equal(t->nodes[0]->data_port, 4790);
    pb_free(t);
    model_fini(&m);
}

static void ingress_table_has_the_published_ports(void **state)
{
    struct model m;
    Swarm__V1__Service *s = build_service("web", 1);
    const Swarm__V1__Network *ingress = NULL;
    Swarm__V1__NetworkTable *t;

    (void)state;
    model_init(&m, 5);
    (void)reachable_node(&m);
    build_publish(s, 8080, 80, false);
    build_publish(s, 9090, 90, true);
    (void)model_create(&m, VIEW_SERVICE, s);
    model_run(&m);
    sw_list_each(l, view_list(m.view, VIEW_NETWORK))
    {
        const Swarm__V1__Network *n =
            view_network(m.view, sw_list_entry(l, struct view_object, link)->key);

        if (n->spec->ingress)
            ingress = n;
    }
    t = expected_network(m.view, ingress);
    assert_true(t->ingress);
    assert_int_equal(t->n_services, 1);
    assert_int_equal(t->services[0]->n_ports, 1);
    assert_int_equal(t->services[0]->ports[0]->published, 8080);
    assert_int_equal(t->services[0]->ports[0]->target, 80);
    assert_int_equal(t->nodes[0]->addr >> 16, t->subnet >> 16);
    pb_free(t);
    model_fini(&m);
}

static void service_is_replacing_only_while_an_update_should_give_it_a_task(void **state)
{
    static const struct {
        Swarm__V1__UpdateStatus__State state;
        uint64_t replicas, stopped_ns;
        bool expected;
    } rows[] = {
        { SWARM__V1__UPDATE_STATUS__STATE__UPDATING, 1, 0, true },
        { SWARM__V1__UPDATE_STATUS__STATE__ROLLBACK_STARTED, 1, 0, true },
        { SWARM__V1__UPDATE_STATUS__STATE__UPDATING, 0, 0, false },
        { SWARM__V1__UPDATE_STATUS__STATE__UPDATING, 1, 1, false },
        { SWARM__V1__UPDATE_STATUS__STATE__UNKNOWN, 1, 0, false },
        { SWARM__V1__UPDATE_STATUS__STATE__PAUSED, 1, 0, false },
        { SWARM__V1__UPDATE_STATUS__STATE__COMPLETED, 1, 0, false },
    };
    struct model m;

    (void)state;
    model_init(&m, 5);
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        Swarm__V1__Service *s = build_service("web", rows[i].replicas);

        s->stopped_ns = rows[i].stopped_ns;
        s->update_status = pb_new(&swarm__v1__update_status__descriptor);
        s->update_status->state = rows[i].state;
        assert_int_equal(tables_service_is_replacing(m.view, s), rows[i].expected);
        pb_free(s);
    }
    model_fini(&m);
}

/* All nodes receive a new epoch before any of them sends with it. */
static void keys_message_has_the_peers_and_the_send_epoch(void **state)
{
    static const uint8_t bytes[32] = { 7 };
    struct model m;
    Swarm__V1__DataPlaneKeys *k;
    Swarm__V1__Cluster *c;
    Swarm__V1__Node *n;
    uint64_t node;
    struct txn *x;

    (void)state;
    model_init(&m, 5);
    node = reachable_node(&m);
    n = edit(&m, &x, node);
    n->certificate = pb_new(&swarm__v1__node_certificate__descriptor);
    assert_int_equal(pb_set_bytes(&n->certificate->public_key, bytes, 32), 0);
    assert_int_equal(
        pb_add(&n->n_data_keys, &n->data_keys, pb_new(&swarm__v1__node_data_key__descriptor)), 0);
    n->data_keys[0]->epoch = 3;
    model_commit(&m, x);
    c = edit(&m, &x,
             sw_list_entry(view_list(m.view, VIEW_CLUSTER)->next, struct view_object, link)->key);
    for (uint64_t i = 0; i < 3; i++) {
        Swarm__V1__EpochSecret *e = pb_new(&swarm__v1__epoch_secret__descriptor);

        e->epoch = 3 + i;
        e->send_ns = i < 2;
        assert_int_equal(pb_add(&c->n_epochs, &c->epochs, e), 0);
    }
    model_commit(&m, x);

    k = expected_keys(m.view);
    assert_int_equal(k->n_epochs, 3);
    assert_int_equal(k->epochs[2]->epoch, 5);
    assert_int_equal(k->send_epoch, 4);
    assert_int_equal(k->n_peers, 1);
    assert_int_equal(k->peers[0]->node, node);
    assert_string_equal(k->peers[0]->data_addr, "192.0.2.1");
    assert_int_equal(k->peers[0]->data_port, 4790);
    assert_int_equal(k->peers[0]->workers, 2);
    assert_memory_equal(k->peers[0]->public_key.data, bytes, 32);
    assert_int_equal(k->peers[0]->n_keys, 1);
    assert_int_equal(k->peers[0]->keys[0]->epoch, 3);
    pb_free(k);
    model_fini(&m);
}

static uint64_t network_of(struct model *m, const char *name, const char *stack)
{
    uint64_t key = model_network(m, name, "");
    struct txn *x;
    Swarm__V1__Annotations *a = ((Swarm__V1__Network *)edit(m, &x, key))->spec->annotations;
    Swarm__V1__Label *label = pb_new(&swarm__v1__label__descriptor);

    pb_set_string(&label->key, SW_LABEL_STACK);
    pb_set_string(&label->value, stack);
    pb_add(&a->n_labels, &a->labels, label);
    model_commit(m, x);
    return key;
}

static bool is_fallback(struct model *m, uint64_t task, uint64_t network)
{
    Swarm__V1__NetworkAttachment at = SWARM__V1__NETWORK_ATTACHMENT__INIT;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkEndpoint *e = NULL;
    char alias[] = "db", *aliases[] = { alias };

    at.network = network;
    at.n_aliases = 1;
    at.aliases = aliases;
    e = tables_endpoint(m->view, view_task(m->view, task), &at);
    return e->fallback;
}

static uint64_t start_on(struct model *m, const char *name, uint64_t network)
{
    Swarm__V1__Service *s = build_service(name, 1);
    uint64_t key;

    build_label(s, "swarm.compose", "true");
    build_label(s, SW_LABEL_STACK, "shop");
    build_network(s, network);
    key = model_create(m, VIEW_SERVICE, s);
    model_settle(m);
    key = model_in_slot(m, key, 1);
    model_report(m, key, TASK_STATE(STARTING));
    return key;
}

static void starting_task_is_a_fallback_on_other_networks_only_if_its_stack_gives_none(void **state)
{
    struct model m;
    uint64_t own, proxy, task;

    (void)state;
    model_init(&m, 5);
    (void)model_node(&m, "n0", CPU, GIB);
    own = network_of(&m, "shop_default", "shop");
    proxy = network_of(&m, "proxy_default", "proxy");
    task = start_on(&m, "shop_db", own);
    assert_true(is_fallback(&m, task, own));
    assert_false(is_fallback(&m, task, proxy));
    assert_false(is_fallback(&m, task, model_network(&m, "shared", "")));
    assert_true(is_fallback(&m, start_on(&m, "shop_cache", proxy), proxy));
    model_fini(&m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(tasks_on_a_down_node_are_not_serving),
        cmocka_unit_test(a_table_has_all_that_a_network_needs),
        cmocka_unit_test(
            starting_task_is_a_fallback_on_other_networks_only_if_its_stack_gives_none),
        cmocka_unit_test(ingress_table_has_the_published_ports),
        cmocka_unit_test(service_is_replacing_only_while_an_update_should_give_it_a_task),
        cmocka_unit_test(keys_message_has_the_peers_and_the_send_epoch),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
