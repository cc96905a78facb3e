/* SPDX-License-Identifier: Apache-2.0
 * test_rules.c - tables in, nftables text out. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "agent/net/model/rules.h"
#include "tests/unit/agent/net/build.h"

#define IP(a, b, c, d)                                                                             \
    ((uint32_t)(a) << 24 | (uint32_t)(b) << 16 | (uint32_t)(c) << 8 | (uint32_t)(d))

static struct table *made(const struct build *b)
{
    struct table *t = NULL;
    struct sw_err err;

    if (build_view(&t, &b->t, NULL, &err) < 0)
        fail_msg("%s", err.msg);
    return t;
}

/* Network 7: service 0x28 has VIP .2 and backends .5 .6; 0x29 has VIP .3 and none; 0x2a is dnsrr.
 */
static void base(struct build *b)
{
    build_start(b, 7, IP(10, 0, 1, 0), 24);
    build_node(b, 1, "192.0.2.1", 0);
    build_node(b, 2, "192.0.2.2", 0);
    build_service(b, 0x28, IP(10, 0, 1, 2));
    build_service(b, 0x29, IP(10, 0, 1, 3));
    build_service(b, 0x2a, 0);
    build_endpoint(b, 0x28, 2, IP(10, 0, 1, 6));
    build_endpoint(b, 0x28, 1, IP(10, 0, 1, 5));
    build_endpoint(b, 0x2a, 1, IP(10, 0, 1, 8));
}

/* The commands from @old to @new, given the balancers' state @lb. Takes @old. */
static void expect_vips(struct rules_balancers *lb, struct table *old, const struct table *new,
                        const char *text)
{
    const struct rules_vip_net net = { .mark = 9 };
    struct sw_buf b = SW_BUF_INIT;

    if (old == NULL)
        rules_vip_base(&b, lb, false, 0);
    sw_buf_clear(&b);
    rules_vip(&b, lb, &net, old, new);
    assert_string_equal(sw_buf_str(&b), text);
    sw_buf_fini(&b);
    table_free(old);
}

static void vip_changes_are_map_elements_and_one_rule(void **state)
{
    SW_CLEANUP(rules_balancers_fini) struct rules_balancers lb = { 0 };
    struct table *old, *new;
    struct build b;

    (void)state;
    base(&b);
    expect_vips(&lb, NULL, new = made(&b),
                "add element ip swarm_vips first_backend { 9 . 10.0.1.2 : 10.0.1.5 }\n"
                "add element ip swarm_vips other_backends { 9 . 10.0.1.2 . 0:1 : 10.0.1.6 }\n"
                "add chain ip swarm_vips round_robin_0\n"
                "add rule ip swarm_vips round_robin_0 meta priority set numgen inc mod 2\n"
                "add element ip swarm_vips picker_chains { 1000:0 : jump round_robin_0 }\n"
                "add element ip swarm_vips pickers { 9 . 10.0.1.2 : 1000:0 }\n"
                "add element ip swarm_vips refused { 9 . 10.0.1.3 }\n");
    old = new;
    b.sv[1].key = 0x27; /* the VIP moves to another service */
    expect_vips(&lb, old, new = made(&b), "");
    old = new;
    b.ep[1].addr = IP(10, 0, 1, 9);
    expect_vips(&lb, old, new = made(&b),
                "delete element ip swarm_vips first_backend { 9 . 10.0.1.2 }\n"
                "add element ip swarm_vips first_backend { 9 . 10.0.1.2 : 10.0.1.9 }\n");
    expect_vips(&lb, new, NULL,
                "delete element ip swarm_vips refused { 9 . 10.0.1.3 }\n"
                "delete element ip swarm_vips first_backend { 9 . 10.0.1.2 }\n"
                "delete element ip swarm_vips other_backends { 9 . 10.0.1.2 . 0:1 }\n"
                "delete element ip swarm_vips pickers { 9 . 10.0.1.2 }\n");
}

static size_t count(const struct sw_buf *b, const char *text)
{
    size_t n = 0;

    for (const char *at = sw_buf_str(b); (at = strstr(at, text)) != NULL; at++)
        n++;
    return n;
}

static const struct balancer_spec spec = {
    "ip t", "mark", { "meta mark" }, "ipv4_addr", "dnat to"
};

static void every_frontend_has_its_own_counter(void **state)
{
    SW_CLEANUP(balancer_fini) struct balancer lb = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    const uint32_t addrs[] = { 1, 2, 3 };
    char key[8];

    (void)state;
    balancer_start(&lb, &spec, 0, &b);
    sw_buf_clear(&b);
    for (unsigned i = 0; i < 1000; i++) {
        snprintf(key, sizeof(key), "%u", i);
        balancer_set(&lb, key, &(struct balancer_backends){ .addrs = addrs, .n = 3 }, &b);
    }
    assert_int_equal(count(&b, "numgen inc mod 3"), 1000);
    sw_buf_clear(&b);
    for (unsigned i = 0; i < 1000; i++) {
        snprintf(key, sizeof(key), "%u", i);
        balancer_retire(&lb, key);
        balancer_sweep(&lb, &b);
    }
    assert_int_equal(count(&b, "delete chain"), 1000 - BALANCER_SPARE_PICKERS);
    assert_true(balancer_is_empty(&lb));
    assert_true(balancer_is_picker_chain("round_robin_0"));
    assert_false(balancer_is_picker_chain("balance"));
}

static void removing_one_of_many_backends_changes_two_slots(void **state)
{
    SW_CLEANUP(balancer_fini) struct balancer lb = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    uint32_t addrs[1000];

    (void)state;
    for (unsigned i = 0; i < 1000; i++)
        addrs[i] = IP(10, 0, 0, 0) + i;
    balancer_start(&lb, &spec, 0, &b);
    balancer_set(&lb, "1", &(struct balancer_backends){ .addrs = addrs, .n = 1000 }, &b);
    sw_buf_clear(&b);
    balancer_set(&lb, "1", &(struct balancer_backends){ .addrs = addrs + 1, .n = 999 }, &b);
    assert_string_equal(sw_buf_str(&b),
                        "delete element ip t first_backend { 1 }\n"
                        "add element ip t first_backend { 1 : 10.0.3.231 }\n"
                        "delete element ip t other_backends { 1 . 0:3e7 }\n"
                        "add chain ip t round_robin_1\n"
                        "add rule ip t round_robin_1 meta priority set numgen inc mod 999\n"
                        "add element ip t picker_chains { 1000:1 : jump round_robin_1 }\n"
                        "delete element ip t pickers { 1 }\n"
                        "add element ip t pickers { 1 : 1000:1 }\n");
    sw_buf_clear(&b);
    balancer_set(&lb, "1", &(struct balancer_backends){ .addrs = addrs, .n = 1000 }, &b);
    assert_string_equal(sw_buf_str(&b), "add element ip t other_backends { 1 . 0:3e7 : 10.0.0.0 }\n"
                                        "delete element ip t pickers { 1 }\n"
                                        "add element ip t pickers { 1 : 1000:0 }\n");
}

static void published_port_follows_its_host_address_and_the_nodes_with_ipv6(void **state)
{
    SW_CLEANUP(rules_balancers_fini) struct rules_balancers lb = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf s = SW_BUF_INIT;
    SW_CLEANUP(table_free_ptr) struct table *t = NULL;
    struct build b;

    (void)state;
    build_start(&b, 3, IP(10, 0, 0, 0), 24);
    b.t.ingress = true;
    build_node(&b, 1, "192.0.2.1", IP(10, 0, 0, 2));
    build_service(&b, 0x28, IP(10, 0, 0, 4));
    build_port(&b, SWARM__V1__PORT_CONFIG__PROTOCOL__TCP, 8080, 80);
    build_port(&b, SWARM__V1__PORT_CONFIG__PROTOCOL__UDP, 53, 5353);
    b.po[1].host_ip = (char[]){ "127.0.0.1" };
    build_endpoint(&b, 0x28, 1, IP(10, 0, 0, 6));
    rules_mesh_base(&s, &lb, "swgw", true, 0);
    sw_buf_clear(&s);
    rules_mesh(&s, &lb, NULL, t = made(&b));
    assert_string_equal(
        sw_buf_str(&s),
        "add element ip swarm own_mesh { 10.0.0.0/24 }\n"
        "add element ip swarm first_backend { 0.0.0.0 . tcp . 8080 : 10.0.0.6 . 80 }\n"
        "add element ip swarm first_backend { 127.0.0.1 . udp . 53 : 10.0.0.6 . 5353 }\n"
        "add element ip6 swarm refused { :: . tcp . 8080 }\n");
}

static void only_nodes_may_send_to_the_port_of_unencrypted_networks(void **state)
{
    struct build b;
    struct sw_buf s = SW_BUF_INIT;
    struct table *t;

    (void)state;
    base(&b);
    t = made(&b);
    rules_guard(&s, 4790, (const struct table *const *)&t, 1);
    assert_non_null(
        strstr(sw_buf_str(&s),
               "add table inet swarm_vxlan\ndelete table inet swarm_vxlan\n"
               "add table inet swarm_vxlan\n"
               "add set inet swarm_vxlan nodes { type ipv4_addr ; }\n"
               "add set inet swarm_vxlan nodes6 { type ipv6_addr ; }\n"
               "add chain inet swarm_vxlan input { type filter hook input priority -10 ; }\n"
               "add rule inet swarm_vxlan input udp dport 4790 ip saddr != @nodes drop\n"
               "add rule inet swarm_vxlan input udp dport 4790 ip6 saddr != @nodes6 drop\n"));
    assert_non_null(strstr(sw_buf_str(&s), "output udp dport 4790 meta skuid >= 0 goto leaving\n"));
    sw_buf_clear(&s);
    rules_guard(&s, 4790, NULL, 0);
    assert_string_equal(sw_buf_str(&s),
                        "add table inet swarm_vxlan\ndelete table inet swarm_vxlan\n");
    sw_buf_fini(&s);
    table_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(vip_changes_are_map_elements_and_one_rule),
        cmocka_unit_test(every_frontend_has_its_own_counter),
        cmocka_unit_test(removing_one_of_many_backends_changes_two_slots),
        cmocka_unit_test(published_port_follows_its_host_address_and_the_nodes_with_ipv6),
        cmocka_unit_test(only_nodes_may_send_to_the_port_of_unencrypted_networks),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
