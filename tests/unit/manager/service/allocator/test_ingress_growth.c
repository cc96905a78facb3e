/* SPDX-License-Identifier: Apache-2.0
 * The ingress network and the range of dynamic ports grow with the cluster, and an allocation that
 * fails says why. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/base/map.h"
#include "manager/service/allocator/ingress.h"
#include "manager/view/network/subnets.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

static struct model m;
static uint64_t ingress, first_node;

static uint64_t add_node(const char *name)
{
    return model_node(&m, name, 8000000000ll, 8ll << 30);
}

static int setup(void **state)
{
    (void)state;
    model_init(&m, 7);
    first_node = add_node("n1");
    ingress = view_by_name(m.view, VIEW_NETWORK, "ingress")->key;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    model_settle(&m);
    assert_true(model_is_quiet(&m));
    model_fini(&m);
    return 0;
}

static void set_pool(uint32_t pool, uint32_t pool_len, uint32_t subnet_len)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__Cluster *c = txn_edit(x, view_object(m.view, view_cluster(m.view)->meta->key));

    c->default_pool = pool;
    c->default_pool_len = pool_len;
    c->subnet_len = subnet_len;
    model_commit(&m, x);
}

static void add_route(uint32_t subnet, uint32_t len)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeDescription *d = txn_edit_node(x, view_node(m.view, first_node))->description;
    Swarm__V1__SiteSubnet *s = pb_new(&swarm__v1__site_subnet__descriptor);

    s->subnet = subnet;
    s->subnet_len = len;
    assert_int_equal(pb_set_string(&s->link, "eth0"), 0);
    assert_int_equal(pb_add(&d->n_site_subnets, &d->site_subnets, s), 0);
    model_commit(&m, x);
}

static uint64_t add_published(const char *name, uint64_t replicas)
{
    Swarm__V1__Service *s = build_service(name, replicas);

    build_publish(s, 0, 80, false);
    return model_create(&m, VIEW_SERVICE, s);
}

static uint64_t publish(const char *name, uint64_t replicas)
{
    uint64_t key = add_published(name, replicas);

    model_run(&m);
    return key;
}

static unsigned running(uint64_t service)
{
    return model_count(&m, service, TASK_STATE(RUNNING), TASK_STATE(RUNNING));
}

static void assert_subnets(const char *expected)
{
    const Swarm__V1__Network *n = view_network(m.view, ingress);
    char text[400] = "";
    size_t at = 0;

    for (size_t i = 0; i < network_subnet_count(n); i++)
        at += (size_t)snprintf(text + at, sizeof(text) - at, "%s%s", i > 0 ? " " : "",
                               sw_prefix_text(network_subnet(n, i)).s);
    assert_string_equal(text, expected);
}

/* Return: the reason for a refusal; "" if the subnet was added. */
static const char *enlarge(const char *subnet)
{
    static struct sw_err err;
    struct txn *x = model_begin(&m);

    if (ingress_enlarge(m.view, x, view_object(m.view, ingress), subnet, &err) < 0) {
        assert_int_equal(txn_len(x), 0);
        txn_free(x);
        return err.msg;
    }
    model_commit(&m, x);
    model_run(&m);
    return "";
}

static void claim(struct sw_map *seen, uint64_t value)
{
    assert_int_not_equal(value, 0);
    assert_null(sw_map_get(seen, value));
    assert_int_equal(sw_map_put(seen, value, seen), 0);
}

static void default_swarm_has_room_for_5000_nodes_and_10000_published_services(void **state)
{
    SW_CLEANUP(sw_map_fini) struct sw_map addrs = { 0 };
    SW_CLEANUP(sw_map_fini) struct sw_map ports = { 0 };
    char name[16];

    (void)state;
    for (unsigned i = 0; i < 10000; i++) {
        (void)snprintf(name, sizeof(name), "s%u", i);
        (void)add_published(name, i == 0 ? 10000 : 0);
        if (i % 1000 == 0)
            model_settle(&m);
    }
    model_settle(&m);
    model_new_leader(&m);
    /* These are paused, so that the test does not spend its time in the scheduler. */
    for (unsigned i = 1; i < 5000; i++) {
        (void)snprintf(name, sizeof(name), "w%u", i);
        model_node_availability(&m, add_node(name),
                                SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_PAUSE);
    }
    model_settle(&m);
    assert_subnets("10.0.0.0/24 10.255.240.0/20 10.255.128.0/18 10.254.0.0/16");
    sw_list_each(l, view_list(m.view, VIEW_NODE))
    {
        const Swarm__V1__Node *n = sw_list_entry(l, struct view_object, link)->msg;

        claim(&addrs, n->ingress_addr);
        assert_int_equal(n->status->n_problems, 0);
    }
    sw_list_each(l, view_list(m.view, VIEW_SERVICE))
    {
        const Swarm__V1__Service *s = sw_list_entry(l, struct view_object, link)->msg;

        claim(&addrs, s->endpoint->vips[0]->addr);
        claim(&ports, s->endpoint->ports[0]->published);
    }
    sw_list_each(l, view_list(m.view, VIEW_TASK))
        claim(&addrs, ((const Swarm__V1__Task *)sw_list_entry(l, struct view_object, link)->msg)
                          ->networks[0]
                          ->addr);
    assert_int_equal(addrs.len, 25000);
}

static void ingress_grows_only_when_an_address_is_missing(void **state)
{
    uint64_t web = publish("web", 251); /* with the node and the VIP, all 253 addresses */

    (void)state;
    assert_subnets("10.0.0.0/24");
    model_scale(&m, web, 252);
    model_run(&m);
    assert_int_equal(running(web), 252);
    assert_subnets("10.0.0.0/24 10.255.240.0/20");
}

static void added_subnet_avoids_overlays_and_the_routes_of_nodes(void **state)
{
    (void)state;
    add_route(0x0affff00, 24);
    (void)model_network(&m, "own", "10.255.224.0/24");
    model_settle(&m);
    assert_string_equal(enlarge(""), "");
    assert_subnets("10.0.0.0/24 10.255.208.0/20");
}

static void added_subnet_stays_in_the_pool_that_the_user_chose(void **state)
{
    uint64_t web;

    (void)state;
    set_pool(0xc0a86400, 23, 24); /* 192.168.100.0/23 */
    web = publish("web", 510);
    assert_subnets("192.168.100.0/24 192.168.101.0/24");
    assert_int_equal(running(web), 504);
    assert_string_equal(
        model_task(&m, model_in_slot(&m, web, 510))->status->err,
        "network ingress: no free address in 192.168.100.0/24 and 1 more subnet (506 in use by "
        "nodes, services and containers); the default address pool has no free subnet: name one "
        "with \"swarm network enlarge --subnet\"");
    assert_string_equal(enlarge("10.9.0.0/24"), "");
    assert_int_equal(running(web), 510);
}

static void ingress_grows_although_one_address_is_released_just_before(void **state)
{
    uint64_t web, idle;

    (void)state;
    set_pool(0x0a000000, 8, 29);
    model_settle(&m);
    idle = publish("idle", 0);
    web = publish("web", 2);
    model_scale(&m, web, 4);
    for (unsigned i = 0; i < 10; i++) {
        uint64_t last = model_in_slot(&m, web, 4);

        if (last != 0 && model_task(&m, last)->status->err[0] != '\0')
            break;
        (void)model_round(&m);
    }
    assert_int_equal(view_network(m.view, ingress)->n_more_subnets, 0);
    model_delete(&m, idle);
    model_run(&m);
    assert_int_equal(running(web), 4);
}

static void ingress_with_a_subnet_of_the_user_grows_only_on_request(void **state)
{
    const Swarm__V1__NodeProblem *p;
    uint64_t web, idle, late;
    struct txn *x;

    (void)state;
    model_delete(&m, ingress);
    ingress = model_network(&m, "mesh", "10.99.0.0/29");
    x = model_begin(&m);
    ((Swarm__V1__Network *)txn_edit(x, view_object(m.view, ingress)))->spec->ingress = true;
    model_commit(&m, x);
    model_settle(&m);
    web = publish("web", 4);
    assert_string_equal(
        model_task(&m, model_in_slot(&m, web, 4))->status->err,
        "network mesh: no free address in 10.99.0.0/29 (5 in use by nodes, services and "
        "containers); add a subnet with \"swarm network enlarge mesh\"");
    idle = publish("idle", 0);
    late = add_node("late");
    model_run(&m);
    assert_non_null(strstr(view_service(m.view, idle)->s->allocation_error, "no free address"));
    p = view_node(m.view, late)->n->status->problems[0];
    assert_string_equal(p->kind, "no-address");
    assert_int_equal(p->prevents, SWARM__V1__NODE_PROBLEM__PREVENTS__INGRESS);
    assert_true(model_is_quiet(&m));
    assert_string_equal(enlarge(""), "");
    assert_int_equal(running(web), 4);
    assert_string_equal(view_service(m.view, idle)->s->allocation_error, "");
    assert_int_equal(view_node(m.view, late)->n->status->n_problems, 0);
}

static void unusable_subnets_are_refused(void **state)
{
    char subnet[32];

    (void)state;
    add_route(0x0a320500, 24);
    (void)model_network(&m, "shop", NULL);
    model_settle(&m);
    assert_string_equal(enlarge("10.0.1.0/25"), "subnet 10.0.1.0/25 overlaps with network shop");
    assert_string_equal(
        enlarge("10.50.0.0/16"),
        "subnet 10.50.0.0/16 collides with the network 10.50.5.0/24 (eth0) of node n1");
    assert_non_null(strstr(enlarge("10.60.0.1/16"), "invalid subnet"));
    assert_non_null(strstr(enlarge("fd00::/64"), "invalid subnet"));
    assert_non_null(strstr(enlarge("127.1.0.0/16"), "reserved"));
    assert_non_null(strstr(enlarge("11.0.0.0/8"), "more than 16777216 addresses"));
    for (unsigned i = 1; i < 16; i++) {
        (void)snprintf(subnet, sizeof(subnet), "10.60.%u.0/24", i);
        assert_string_equal(enlarge(subnet), "");
        assert_non_null(
            strstr(enlarge(subnet), i < 15 ? "overlaps with network ingress" : "16 subnets"));
    }
}

static void network_without_a_subnet_records_the_reason(void **state)
{
    uint64_t first, second;

    (void)state;
    set_pool(0xc0a86400, 23, 24);
    first = model_network(&m, "first", NULL);
    second = model_network(&m, "second", NULL);
    model_settle(&m);
    assert_non_null(strstr(view_network(m.view, second)->allocation_error, "no free subnet"));
    model_delete(&m, first);
    model_settle(&m);
    assert_int_equal(view_network(m.view, second)->subnet, 0xc0a86500);
    assert_string_equal(view_network(m.view, second)->allocation_error, "");
}

static void dynamic_ports_continue_from_65535_and_are_kept(void **state)
{
    Swarm__V1__Service *s = build_service("many", 0);
    uint64_t web;

    (void)state;
    for (uint32_t port = 30000; port <= 32767; port++)
        build_publish(s, port, 80, false);
    web = model_create(&m, VIEW_SERVICE, s);
    model_settle(&m);
    s = model_edit(&m, publish("web", 0));
    assert_int_equal(s->endpoint->ports[0]->published, 65535);
    model_delete(&m, web);
    web = s->meta->key;
    build_image(s, "web:2");
    model_update(&m, s);
    model_run(&m);
    assert_int_equal(view_service(m.view, web)->s->endpoint->ports[0]->published, 65535);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(x) cmocka_unit_test_setup_teardown(x, setup, teardown)
        T(ingress_grows_only_when_an_address_is_missing),
        T(ingress_grows_although_one_address_is_released_just_before),
        T(added_subnet_avoids_overlays_and_the_routes_of_nodes),
        T(added_subnet_stays_in_the_pool_that_the_user_chose),
        T(ingress_with_a_subnet_of_the_user_grows_only_on_request),
        T(unusable_subnets_are_refused),
        T(network_without_a_subnet_records_the_reason),
        T(dynamic_ports_continue_from_65535_and_are_kept),
        T(default_swarm_has_room_for_5000_nodes_and_10000_published_services),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
