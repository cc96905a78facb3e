/* SPDX-License-Identifier: Apache-2.0
 * Overlays with IPv6, several subnets and auxiliary addresses, from the request to the addresses. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/macro.h"
#include "common/base/time.h"
#include "manager/view/network/subnets.h"
#include "proto/pb.h"
#include "tests/unit/manager/api/control/fake.h"

static void add_label(size_t *n, Swarm__V1__Label ***list, const char *key, const char *value)
{
    Swarm__V1__Label *l = pb_new(&swarm__v1__label__descriptor);

    assert_int_equal(pb_set_string(&l->key, key) | pb_set_string(&l->value, value), 0);
    assert_int_equal(pb_add(n, list, l), 0);
}

static void add_word(Swarm__V1__NetworkSpec *s, const char *key, const char *value)
{
    Swarm__V1__IpamOptions *ipam = s->ipam;
    Swarm__V1__IpamConfig *c = ipam->n_configs > 0 ? ipam->configs[ipam->n_configs - 1] : NULL;

    if (strcmp(key, "ipv6") == 0) {
        s->ipv6 = true;
    } else if (strcmp(key, "mtu") == 0) {
        add_label(&s->n_driver_opts, &s->driver_opts, key, value);
    } else if (strcmp(key, "subnet") == 0 || c == NULL) {
        c = pb_new(&swarm__v1__ipam_config__descriptor);
        assert_int_equal(pb_set_string(&c->subnet, value), 0);
        assert_int_equal(pb_add(&ipam->n_configs, &ipam->configs, c), 0);
    } else if (strcmp(key, "aux") == 0) {
        add_label(&c->n_reserved, &c->reserved, "printer", value);
    } else {
        assert_int_equal(pb_set_string(strcmp(key, "range") == 0 ? &c->range : &c->gateway, value),
                         0);
    }
}

/* @words: "ipv6", "mtu=", and "subnet=" followed by its "range=", "gateway=" and "aux=". */
static Swarm__V1__NetworkSpec *spec_for(const char *name, const char *words)
{
    Swarm__V1__NetworkSpec *s = pb_new(&swarm__v1__network_spec__descriptor);
    char copy[256];

    s->annotations = pb_new(&swarm__v1__annotations__descriptor);
    s->ipam = pb_new(&swarm__v1__ipam_options__descriptor);
    s->attachable = true;
    assert_int_equal(pb_set_string(&s->annotations->name, name), 0);
    assert_int_equal(pb_set_string(&s->driver, "overlay"), 0);
    (void)snprintf(copy, sizeof(copy), "%s", words);
    for (char *rest = copy; rest != NULL && *rest != '\0';) {
        char *value = strsep(&rest, " ");
        const char *key = strsep(&value, "=");

        add_word(s, key, value);
    }
    return s;
}

static const Swarm__V1__Network *create(const char *name, const char *words)
{
    struct outcome o = { 0 };
    struct sw_err err = { 0 };

    if (control_network_create(&f.c, spec_for(name, words), on_done, &o, &err) < 0)
        fail_msg("%s", err.msg);
    decide();
    model_settle(&f.m);
    return view_by_name(f.m.view, VIEW_NETWORK, name)->msg;
}

static uint64_t add_node(const char *name)
{
    uint64_t key = model_node(&f.m, name, 1000000000, 1 << 30);

    model_settle(&f.m);
    return key;
}

/* Request an address for one more container. Return: the address, or the reason for the refusal. */
static const char *attach(uint64_t node, const char *network, uint32_t addr, const char *addr6)
{
    static struct sw_ip_text text;
    Swarm__V1__StandaloneEndpoint *g = pb_new(&swarm__v1__standalone_endpoint__descriptor);
    struct txn *x = model_begin(&f.m);
    Swarm__V1__NodeDescription *d = txn_edit_node(x, view_node(f.m.view, node))->description;
    const Swarm__V1__StandaloneEndpointAddr *answer;
    size_t at = d->n_standalone_endpoints;
    char id[24];

    (void)snprintf(id, sizeof(id), "c%zu", at);
    assert_int_equal(pb_set_string(&g->container_id, id) | pb_set_string(&g->network, network) |
                         pb_set_string(&g->addr6, addr6),
                     0);
    g->addr = addr;
    assert_int_equal(pb_add(&d->n_standalone_endpoints, &d->standalone_endpoints, g), 0);
    model_commit(&f.m, x);
    model_settle(&f.m);
    answer = view_node(f.m.view, node)->n->standalone_endpoints[at];
    text = sw_ip4_text(answer->addr);
    return answer->addr != 0 ? text.s : answer->why;
}

static void invalid_addresses_are_refused(void **state)
{
    static const struct {
        const char *words;
        const char *text;
    } rows[] = {
        { "subnet=fd00:1::/64", "subnet fd00:1::/64 needs --ipv6" },
        { "ipv6 subnet=fd00:1::1/64", "it has host bits set" },
        { "ipv6 subnet=fe80::/64", "expected a global or unique local IPv6 prefix" },
        { "ipv6 subnet=ff02::/64", "expected a global or unique local IPv6 prefix" },
        { "ipv6 subnet=fd00:::/64", "expected a global or unique local IPv6 prefix" },
        { "ipv6 subnet=fd00:9::/48", "subnet fd00:9::/48 overlaps with network taken" },
        { "ipv6 subnet=fd00:1::/64 subnet=fd00:2::/64", "a second IPv6 subnet" },
        { "ipv6 subnet=fd00:1::/64 range=fd00:1::/80", "IPRange in an IPv6 subnet" },
        { "ipv6 subnet=fd00:1::/64 gateway=fd00:2::1", "gateway \"fd00:2::1\" is not" },
        { "ipv6 subnet=fd00:1::/121", "at most 120 bits" },
        { "ipv6 subnet=fd00:1::/113 subnet=10.8.0.0/16", "at most 112 bits" },
        { "ipv6 subnet=fd00:1::/112 subnet=10.8.0.0/24 subnet=10.7.0.0/24", "at most 96" },
        { "ipv6 mtu=1279", "IPv6 needs an MTU of at least 1280, not 1279" },
        { "subnet=10.8.0.0/16 subnet=10.8.1.0/24", "overlaps with subnet 10.8.0.0/16" },
        { "subnet=10.8.0.0/24 subnet=10.9.1.0/24", "overlaps with network taken" },
        { "subnet=10.8.0.0/24 subnet=", "invalid subnet \"\"" },
        { "subnet=10.8.0.0/24 aux=10.8.1.5", "auxiliary address \"10.8.1.5\"" },
    };
    struct outcome o = { 0 };

    (void)state;
    create("taken", "ipv6 subnet=10.9.0.0/24 subnet=fd00:9::/64 subnet=10.9.1.0/24");
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        struct sw_err err = { 0 };

        assert_true(control_network_create(&f.c, spec_for("n", rows[i].words), on_done, &o, &err) <
                    0);
        if (strstr(err.msg, rows[i].text) == NULL)
            fail_msg("row %zu: %s", i, err.msg);
    }
    assert_int_equal(f.n, 0);
}

static void each_network_gets_its_own_unique_local_subnet(void **state)
{
    struct sw_prefix a = network_subnet6(create("a", "ipv6"));
    struct sw_prefix b = network_subnet6(create("b", "ipv6"));

    (void)state;
    assert_true(a.ip.b[0] == 0xfd && a.bits == 64 && sw_prefix_is_subnet(a));
    assert_false(sw_prefix_overlap(a, b));
    assert_int_equal(network_subnet6(create("c", "")).ip.len, 0);
}

static void subnets_fill_in_order_around_ranges_and_reserved_addresses(void **state)
{
    static const char *const expected[] = { "10.8.0.2", "10.8.0.4", "10.8.0.6", "10.7.0.8",
                                            "10.7.0.11" };
    uint64_t node = add_node("n1");

    (void)state;
    create("n", "ipv6 subnet=10.8.0.0/29 aux=10.8.0.3 subnet=fd00:1::/64 aux=fd00:1::a08:5 "
                "subnet=10.7.0.0/24 range=10.7.0.8/30 gateway=10.7.0.9 aux=10.7.0.10");
    for (size_t i = 0; i < SW_ARRAY_LEN(expected); i++)
        assert_string_equal(attach(node, "n", 0, ""), expected[i]);
    assert_string_equal(attach(node, "n", 0, ""),
                        "network n: no free address in 10.8.0.0/29 and 1 more subnet (5 in use by "
                        "nodes, services and containers); use a network with a larger --subnet");
    assert_string_equal(attach(node, "n", 0x0a070063, ""), "10.7.0.99");
    assert_string_equal(attach(node, "n", 0x0a07000a, ""), "Address already in use");
}

static void static_ipv6_address_determines_the_ipv4_address(void **state)
{
    uint64_t node = add_node("n1");

    (void)state;
    create("n", "ipv6 subnet=10.8.0.0/24 subnet=fd00:1::/64");
    create("small", "ipv6 subnet=10.7.0.0/24 subnet=fd00:2::/120");
    create("four", "");
    assert_string_equal(attach(node, "n", 0, "fd00:1::a08:21"), "10.8.0.33");
    assert_string_equal(attach(node, "small", 0, "fd00:2::21"), "10.7.0.33");
    assert_string_equal(attach(node, "n", 0, "fd00:1::a08:21"), "Address already in use");
    assert_non_null(
        strstr(attach(node, "n", 0, "fd00:1::21"), "such as fd00:1::a08:5 from 10.8.0.5"));
    assert_non_null(strstr(attach(node, "n", 0x0a080009, "fd00:1::a08:22"),
                           "such as fd00:1::a08:9 from 10.8.0.9"));
    assert_string_equal(attach(node, "four", 0, "fd00:1::5"),
                        "IPv6 address fd00:1::5: network four has no IPv6");
}

static void tasks_of_a_dual_stack_network_wait_for_a_node_with_ipv6(void **state)
{
    uint64_t node = add_node("n1");
    Swarm__V1__Service *s = build_service("web", 1);
    const Swarm__V1__Task *task;
    uint64_t service;
    struct txn *x;

    (void)state;
    build_network(s, create("six", "ipv6")->meta->key);
    service = model_create(&f.m, VIEW_SERVICE, s);
    model_settle(&f.m);
    task = model_task(&f.m, model_in_slot(&f.m, service, 1));
    assert_string_equal(task->status->err, "no suitable node (network needs IPv6 on 1 node)");
    x = model_begin(&f.m);
    txn_edit_node(x, view_node(f.m.view, node))->description->ipv6 = true;
    model_commit(&f.m, x);
    model_advance(&f.m, 60 * SW_NS_PER_S); /* waiting tasks are retried with a delay */
    assert_int_equal(model_task(&f.m, model_in_slot(&f.m, service, 1))->node, node);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, fake_setup, fake_teardown)
    const struct CMUnitTest tests[] = {
        TEST(invalid_addresses_are_refused),
        TEST(each_network_gets_its_own_unique_local_subnet),
        TEST(subnets_fill_in_order_around_ranges_and_reserved_addresses),
        TEST(static_ipv6_address_determines_the_ipv4_address),
        TEST(tasks_of_a_dual_stack_network_wait_for_a_node_with_ipv6),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
