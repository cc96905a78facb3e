/* SPDX-License-Identifier: Apache-2.0
 * test_host_routes.c - the subnets that a host uses, and the choice of its bridge's subnet. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "agent/net/host_routes.h"
#include "common/base/alloc.h"
#include "common/log/log.h"
#include "proto/pb.h"
#include "tests/unit/agent/net/kern_lab.h"

static void on_node(struct fixture *f, const char *script)
{
    assert_int_equal(lab_run(f->lab.nodes[0].ns, "set -e; %s", script), 0);
}

static Swarm__V1__NodeDescription *describe(struct fixture *f)
{
    Swarm__V1__NodeDescription *d = pb_new(&swarm__v1__node_description__descriptor);

    lab_in(&f->lab, 0);
    assert_int_equal(host_routes_describe(d), 0);
    lab_out(&f->lab);
    return d;
}

static bool is_nearby(const Swarm__V1__NodeDescription *d, uint32_t subnet, uint32_t len)
{
    for (size_t i = 0; i < d->n_nearby_subnets; i++)
        if (d->nearby_subnets[i]->subnet == subnet && d->nearby_subnets[i]->subnet_len == len)
            return true;
    return false;
}

static void defaults_duplicates_rejects_and_own_links_are_skipped(void **state)
{
    struct fixture *f = *state;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeDescription *d = NULL;

    mesh_network(f);
    on_node(f,
            "ip route add default dev u0; ip route add 128.0.0.0/1 dev u0;"
            "ip route add 198.51.100.0/24 dev u0 metric 9; ip route add unreachable 10.9.0.0/16");
    d = describe(f);
    assert_int_equal(d->n_site_subnets, 2);
    assert_string_equal(d->site_subnets[0]->link, "swarm0");
    assert_string_equal(d->site_subnets[1]->link, "u0");
    assert_int_equal(d->site_subnets[1]->subnet, IP(198, 51, 100, 0));
    assert_int_equal(d->site_subnets[1]->subnet_len, 24);
    assert_false(is_nearby(d, IP(10, 0, 0, 0), 24));
}

static void many_routes_are_merged_and_isolated_ones_stay_exact(void **state)
{
    struct fixture *f = *state;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeDescription *d = NULL;

    on_node(f, "ip route add 10.0.0.0/8 dev u0;"
               "seq -f 'route add 10.7.%g.0/24 dev u0' 0 199 | ip -batch -");
    d = describe(f);
    assert_int_equal(d->n_site_subnets, 53);
    assert_int_equal(d->site_subnets[0]->subnet_len, 8);
    for (unsigned i = 0; i < 50; i++) {
        assert_int_equal(d->site_subnets[1 + i]->subnet, IP(10, 7, 0, 0) + i * 1024);
        assert_int_equal(d->site_subnets[1 + i]->subnet_len, 22);
    }
    assert_int_equal(d->site_subnets[52]->subnet, IP(198, 51, 100, 0));
    assert_int_equal(d->site_subnets[52]->subnet_len, 24);
}

static void addresses_gateways_name_servers_and_other_tables_are_nearby(void **state)
{
    struct fixture *f = *state;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeDescription *d = NULL;
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/resolv.conf", f->lab.dir);

    on_node(f, "ip address add 10.71.3.4/32 dev u0; ip route add 10.73.8.0/22 dev u0 table 52;"
               "ip route add default via 10.72.1.1 dev u0 onlink");
    assert_int_equal(lab_run(f->lab.client,
                             "printf 'nameserver 203.0.113.1\\nnameserver 10.74.0.2\\n' >%s", path),
                     0);
    d = describe(f);
    host_routes_add_name_servers(d, path);
    assert_int_equal(remove(path), 0);
    assert_true(is_nearby(d, IP(10, 71, 0, 0), 16));
    assert_true(is_nearby(d, IP(10, 72, 0, 0), 16));
    assert_true(is_nearby(d, IP(10, 73, 8, 0), 22));
    assert_true(is_nearby(d, IP(10, 74, 0, 0), 16));
    assert_false(is_nearby(d, IP(198, 51, 0, 0), 16));
    assert_false(is_nearby(d, IP(203, 0, 0, 0), 16));
    assert_int_equal(d->n_site_subnets, 2); /* none of them can make a join fail */
}

/* The node has the pool 10.80.0.0/13 and the stored local network 10.82.0.0/16. */
static uint32_t bridge_after_reboot(struct fixture *f, const char *script)
{
    const struct sw_prefix stored = sw_prefix4(IP(10, 82, 0, 0), 16);
    struct kern_options o = { .state_dir = f->lab.nodes[0].dir,
                              .networks = &stored,
                              .n_networks = 1 };

    assert_int_equal(net_defaults_add_pool(&o.defaults, "base=10.80.0.0/13,size=20", &f->err), 0);
    lab_kern_stop(&f->lab, 0);
    on_node(f, "ip link del swarm0");
    on_node(f, script);
    lab_in(&f->lab, 0);
    assert_int_equal(kern_new(&f->lab.nodes[0].k, &o, &f->err), 0);
    lab_out(&f->lab);
    return f->lab.nodes[0].k->bridge_subnet;
}

static void bridge_avoids_nearby_subnets_but_not_split_default_routes(void **state)
{
    static const struct {
        const char *script;
        uint32_t subnet;
    } steps[] = {
        { "ip route add 0.0.0.0/1 dev u0; ip route add 128.0.0.0/1 dev u0", IP(10, 80, 0, 0) },
        { "ip address add 10.80.200.4/24 dev u0", IP(10, 81, 0, 0) },
        { "ip route add 10.81.0.0/16 dev u0 table 52", IP(10, 83, 0, 0) },
        { "ip route add 10.0.0.0/8 dev u0 table 52", IP(10, 83, 0, 0) },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(steps); i++)
        assert_int_equal(bridge_after_reboot(*state, steps[i].script), steps[i].subnet);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(defaults_duplicates_rejects_and_own_links_are_skipped),
        T(many_routes_are_merged_and_isolated_ones_stay_exact),
        T(addresses_gateways_name_servers_and_other_tables_are_nearby),
        T(bridge_avoids_nearby_subnets_but_not_split_default_routes),
    };

    sw_log_init("test_host_routes", SW_LOG_ERROR);
    if (!lab_possible()) {
        print_message("skipped: needs root and network namespaces\n");
        return 0;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
