/* SPDX-License-Identifier: Apache-2.0
 * test_local_plan.c - validation of requests for local networks, and their defaults. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "agent/net/local.h"
#include "agent/net/model/table.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "proto/pb.h"

#define IP(a, b, c, d)                                                                             \
    ((uint32_t)(a) << 24 | (uint32_t)(b) << 16 | (uint32_t)(c) << 8 | (uint32_t)(d))

struct fixture {
    Swarm__V1__NetworkTable *t;
    struct sw_prefix networks[4], routes[4];
    struct net_local_taken taken;
    struct sw_err err;
};

static int setup(void **state)
{
    struct fixture *f = test_calloc(1, sizeof(*f));

    f->t = pb_new(&swarm__v1__network_table__descriptor);
    f->t->local = pb_new(&swarm__v1__local_network__descriptor);
    f->t->key = 0x2000000000000007;
    (void)pb_set_string(&f->t->id, "0123456789abcdef");
    (void)pb_set_string(&f->t->name, "lan");
    f->taken = (struct net_local_taken){ .networks = f->networks, .routes = f->routes };
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    pb_free(f->t);
    test_free(f);
    return 0;
}

static void add_prefix(struct sw_prefix *list, size_t *n, const char *text)
{
    assert_true(sw_prefix_parse(text, &list[(*n)++]));
}

static Swarm__V1__LocalSubnet *add_subnet(struct fixture *f, const char *subnet, const char *range,
                                          const char *gateway)
{
    Swarm__V1__LocalSubnet *s = pb_new(&swarm__v1__local_subnet__descriptor);

    (void)pb_set_string(&s->subnet, subnet);
    (void)pb_set_string(&s->range, range);
    (void)pb_set_string(&s->gateway, gateway);
    assert_int_equal(pb_add(&f->t->local->n_subnets, &f->t->local->subnets, s), 0);
    return s;
}

static void label(size_t *n, Swarm__V1__Label ***list, const char *key, const char *value)
{
    Swarm__V1__Label *l = pb_new(&swarm__v1__label__descriptor);

    (void)pb_set_string(&l->key, key);
    (void)pb_set_string(&l->value, value);
    assert_int_equal(pb_add(n, list, l), 0);
}

static void option(struct fixture *f, const char *key, const char *value)
{
    label(&f->t->local->n_options, &f->t->local->options, key, value);
}

static void refused(struct fixture *f, int code, const char *text)
{
    assert_int_equal(net_local_plan(f->t, &f->taken, &f->err), code);
    assert_string_equal(f->err.msg, text);
}

static void network_without_a_subnet_gets_the_first_free_one(void **state)
{
    struct fixture *f = *state;

    add_prefix(f->networks, &f->taken.n_networks, "172.18.0.0/16");
    add_prefix(f->routes, &f->taken.n_routes, "172.19.4.0/24");
    add_prefix(f->routes, &f->taken.n_routes, "172.20.0.0/14");
    assert_int_equal(net_local_plan(f->t, &f->taken, &f->err), 0);
    assert_int_equal(f->t->subnet, IP(172, 24, 0, 0));
    assert_int_equal(f->t->subnet_len, 16);
    assert_int_equal(f->t->gateway, IP(172, 24, 0, 1));
    assert_string_equal(f->t->local->subnets[0]->subnet, "172.24.0.0/16");
    assert_string_equal(f->t->local->subnets[0]->gateway, "172.24.0.1");
    assert_string_equal(f->t->local->driver, "bridge");
    assert_string_equal(f->t->local->ipam_driver, "default");
}

static void nearby_subnets_are_avoided_as_far_as_possible(void **state)
{
    struct fixture *f = *state;
    struct sw_prefix nearby[3];

    f->taken.nearby = nearby;
    add_prefix(nearby, &f->taken.n_nearby, "172.16.0.0/12");
    add_prefix(nearby, &f->taken.n_nearby, "172.18.0.0/16");
    add_prefix(nearby, &f->taken.n_nearby, "192.168.0.0/16");
    assert_int_equal(net_local_plan(f->t, &f->taken, &f->err), 0);
    assert_string_equal(f->t->local->subnets[0]->subnet, "172.19.0.0/16");
}

static void second_pool_is_used_when_the_first_is_exhausted(void **state)
{
    struct fixture *f = *state;

    add_prefix(f->routes, &f->taken.n_routes, "172.16.0.0/12");
    add_prefix(f->networks, &f->taken.n_networks, "192.168.0.0/20");
    assert_int_equal(net_local_plan(f->t, &f->taken, &f->err), 0);
    assert_string_equal(f->t->local->subnets[0]->subnet, "192.168.16.0/20");
}

static void exhausted_pools_are_an_error(void **state)
{
    struct fixture *f = *state;

    add_prefix(f->routes, &f->taken.n_routes, "172.16.0.0/12");
    add_prefix(f->routes, &f->taken.n_routes, "192.168.0.0/16");
    refused(f, SW_E_EXHAUSTED,
            "could not find an available, non-overlapping IPv4 address pool among the defaults to "
            "assign to the network");
}

static void requested_subnet_may_overlap_a_route_but_not_a_network(void **state)
{
    struct fixture *f = *state;

    add_prefix(f->routes, &f->taken.n_routes, "10.1.0.0/16");
    add_subnet(f, "10.1.2.0/24", "", "");
    assert_int_equal(net_local_plan(f->t, &f->taken, &f->err), 0);
    assert_int_equal(f->t->gateway, IP(10, 1, 2, 1));
    assert_string_equal(f->t->local->subnets[0]->gateway, "");
    f->t->subnet_len = 0;
    add_prefix(f->networks, &f->taken.n_networks, "10.1.0.0/16");
    refused(f, SW_E_FORBIDDEN,
            "invalid pool request: Pool overlaps with other one on this address space");
}

static void invalid_ipam_config_gets_dockers_messages(void **state)
{
    static const struct {
        const char *subnet, *range, *gateway, *text;
    } rows[] = {
        { "10.1.2.999/24", "", "", "subnet 10.1.2.999/24: invalid CIDR block notation" },
        { "10.1.2.3/24", "", "", "subnet 10.1.2.3/24: it should be 10.1.2.0/24" },
        { "10.1.2.0/24", "10.1.0.0/16", "",
          "ip-range 10.1.0.0/16: CIDR block is bigger than its parent subnet 10.1.2.0/24" },
        { "10.1.2.0/24", "10.1.2.9/25", "", "ip-range 10.1.2.9/25: it should be 10.1.2.0/25" },
        { "10.1.2.0/24", "10.1.3.0/25", "",
          "ip-range 10.1.3.0/25: parent subnet 10.1.2.0/24 doesn't contain ip-range" },
        { "10.1.2.0/24", "", "10.1.3.1",
          "gateway 10.1.3.1: parent subnet 10.1.2.0/24 doesn't contain this address" },
        { "10.1.2.0/24", "", "x", "gateway x: invalid address" },
    };

    struct fixture *f = *state;

    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        char text[256] = "invalid network config:\ninvalid ";

        add_subnet(f, rows[i].subnet, rows[i].range, rows[i].gateway);
        refused(f, SW_E_INVALID, strcat(text, rows[i].text));
        pb_free(f->t->local->subnets[--f->t->local->n_subnets]);
    }
}

static void unknown_driver_is_named_in_the_error(void **state)
{
    struct fixture *f = *state;

    (void)pb_set_string(&f->t->local->driver, "weave");
    refused(f, SW_E_NOT_FOUND, "plugin \"weave\" not found");
}

static void macvlan_and_ipvlan_accept_only_their_own_modes(void **state)
{
    static const struct {
        const char *driver, *option, *mode;
        uint32_t number; /* of linux/if_link.h */
        const char *why; /* the expected error; NULL: accepted */
    } rows[] = {
        { "macvlan", "macvlan_mode", "", 4, NULL },
        { "macvlan", "macvlan_mode", "vepa", 2, NULL },
        { "macvlan", "macvlan_mode", "l3", 0, "requested macvlan mode 'l3' is not valid" },
        { "ipvlan", "ipvlan_mode", "", 0, NULL },
        { "ipvlan", "ipvlan_mode", "l3s", 2, NULL },
        { "ipvlan", "ipvlan_mode", "vepa", 0, "requested ipvlan mode 'vepa' is not valid" },
    };
    struct fixture *f = *state;

    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        struct table *t = NULL;

        (void)teardown(state);
        (void)setup(state);
        f = *state;
        assert_int_equal(pb_set_string(&f->t->local->driver, rows[i].driver), 0);
        option(f, "parent", "eth0");
        option(f, rows[i].option, rows[i].mode);
        if (rows[i].why != NULL) {
            refused(f, SW_E_INVALID, rows[i].why);
            continue;
        }
        assert_int_equal(net_local_plan(f->t, &f->taken, &f->err), 0);
        assert_int_equal(table_new(&t, f->t, &f->err), 0);
        assert_true(t->local->macvlan && t->local->macvlan_mode == rows[i].number);
        assert_int_equal(t->local->ipvlan, strcmp(rows[i].driver, "ipvlan") == 0);
        assert_string_equal(t->local->link, "eth0");
        table_free(t);
    }
}

static void allocation_respects_ip_range_and_auxiliary_addresses(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__LocalSubnet *s = add_subnet(f, "10.1.2.0/24", "10.1.2.128/30", "10.1.2.128");
    uint32_t used[] = { IP(10, 1, 2, 131), IP(10, 1, 2, 129) };
    struct table *t = NULL;

    label(&s->n_reserved, &s->reserved, "printer", "10.1.2.129");
    assert_int_equal(net_local_plan(f->t, &f->taken, &f->err), 0);
    assert_int_equal(table_new(&t, f->t, &f->err), 0);
    assert_int_equal(table_local_pick(t, used, 0), IP(10, 1, 2, 130));
    assert_int_equal(table_local_pick(t, used, 2), IP(10, 1, 2, 130));
    used[0] = IP(10, 1, 2, 130);
    used[1] = IP(10, 1, 2, 131);
    assert_int_equal(table_local_pick(t, used, 2), 0);
    assert_true(table_local_is_assignable(
        t, IP(10, 1, 2, 9))); /* a static address may be outside the range */
    assert_false(table_local_is_assignable(t, IP(10, 1, 2, 128)));
    assert_false(table_local_is_assignable(t, IP(10, 1, 2, 255)));
    assert_false(table_local_is_assignable(t, IP(10, 1, 3, 9)));
    table_free(t);
}

static void driver_options_are_copied_to_the_table(void **state)
{
    struct fixture *f = *state;
    struct table *t = NULL;

    option(f, NET_LOCAL_LINK, "lan0");
    option(f, NET_LOCAL_ICC, "false");
    option(f, NET_LOCAL_MASQUERADE, "0");
    option(f, NET_LOCAL_HOST_ADDR, "127.0.0.1");
    option(f, NET_LOCAL_MTU, "1400");
    option(f, "com.example.any", "thing");
    assert_int_equal(net_local_plan(f->t, &f->taken, &f->err), 0);
    assert_int_equal(table_new(&t, f->t, &f->err), 0);
    assert_string_equal(t->local->link, "lan0");
    assert_string_equal(t->local->alt_name, "");
    assert_true(t->local->isolated && t->local->no_masquerade);
    assert_int_equal(t->local->host_addr, IP(127, 0, 0, 1));
    assert_int_equal(t->mtu, 1400);
    table_free(t);
}

static void defaults_are_icc_masquerade_and_dockers_bridge_name(void **state)
{
    struct fixture *f = *state;
    struct table *t = NULL;

    assert_int_equal(net_local_plan(f->t, &f->taken, &f->err), 0);
    assert_int_equal(table_new(&t, f->t, &f->err), 0);
    assert_int_equal(strncmp(t->local->link, "swn", 3), 0);
    assert_string_equal(t->local->alt_name, "br-0123456789ab");
    assert_false(t->local->isolated || t->local->no_masquerade);
    table_free(t);
}

static void invalid_and_unsupported_options_are_refused_by_name(void **state)
{
    static const struct {
        const char *key, *value;
        int code;
        const char *text;
    } rows[] = {
        { "bridge.gateway_mode_ipv4", "open", SW_E_INVALID, "gateway_mode_ipv4 value: open" },
        { "bridge.gateway_mode_ipv6", "isolated", SW_E_INVALID, "only be used for an internal" },
        { "bridge.enable_icc", "no", SW_E_INVALID, "enable_icc value: no" },
        { "bridge.trusted_host_interfaces", "eth0:a\"b", SW_E_INVALID, "invalid interface name" },
        { "host_ipv4", "fd00::1", SW_E_INVALID, "not an IPv4 address" },
        { "container_iface_prefix", "fourteen-chars", SW_E_INVALID, "invalid interface name" },
        { "enable_ipv4", "false", SW_E_INVALID, "IPv4 or IPv6 must be enabled" },
        { "advertise_addr_ms", "500", SW_E_UNSUPPORTED, "advertise_addr_ms=500" },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        SW_CLEANUP(sw_free_ptr) char *key = sw_asprintf("com.docker.network.%s", rows[i].key);
        struct fixture *f;

        (void)teardown(state);
        (void)setup(state);
        f = *state;
        option(f, key, rows[i].value);
        assert_int_equal(net_local_plan(f->t, &f->taken, &f->err), rows[i].code);
        assert_non_null(strstr(f->err.msg, rows[i].text));
    }
}

static void both_addresses_of_a_31_are_usable(void **state)
{
    struct fixture *f = *state;
    struct table *t = NULL;

    (void)add_subnet(f, "10.1.2.0/31", "", "10.1.2.1");
    assert_int_equal(net_local_plan(f->t, &f->taken, &f->err), 0);
    assert_int_equal(table_new(&t, f->t, &f->err), 0);
    assert_int_equal(table_local_pick(t, NULL, 0), IP(10, 1, 2, 0));
    assert_false(table_local_is_assignable(t, IP(10, 1, 2, 1)));
    table_free(t);
}

static void ipv6_only_network_takes_no_ipv4_subnet(void **state)
{
    struct fixture *f = *state;
    struct table *t = NULL;

    option(f, NET_LOCAL_IPV4, "false");
    option(f, NET_LOCAL_IPV6, "true");
    (void)add_subnet(f, "fd00:1::/64", "fd00:1::10/127", "");
    assert_int_equal(net_local_plan(f->t, &f->taken, &f->err), 0);
    assert_int_equal(f->t->local->n_subnets, 1);
    assert_int_equal(table_new(&t, f->t, &f->err), 0);
    assert_true(t->local->no_ip4);
    assert_string_equal(sw_ip_text(table_local_range6_at(t, 1)).s, "fd00:1::11");
    assert_int_equal(table_local_range6_at(t, 2).len, 0);
    assert_int_equal(net_local_check_address(f->t, sw_ip4(IP(10, 0, 0, 2)), &f->err), SW_E_INVALID);
    table_free(t);
}

#define T(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(network_without_a_subnet_gets_the_first_free_one),
        T(nearby_subnets_are_avoided_as_far_as_possible),
        T(second_pool_is_used_when_the_first_is_exhausted),
        T(exhausted_pools_are_an_error),
        T(requested_subnet_may_overlap_a_route_but_not_a_network),
        T(invalid_ipam_config_gets_dockers_messages),
        T(unknown_driver_is_named_in_the_error),
        T(macvlan_and_ipvlan_accept_only_their_own_modes),
        T(allocation_respects_ip_range_and_auxiliary_addresses),
        T(driver_options_are_copied_to_the_table),
        T(defaults_are_icc_masquerade_and_dockers_bridge_name),
        T(invalid_and_unsupported_options_are_refused_by_name),
        T(both_addresses_of_a_31_are_usable),
        T(ipv6_only_network_takes_no_ipv4_subnet),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
