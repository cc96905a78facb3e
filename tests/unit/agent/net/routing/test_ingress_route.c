/* SPDX-License-Identifier: Apache-2.0
 * test_ingress_route.c - a host that reaches a real network with the ingress network's addresses. */
#include <arpa/inet.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

#include "common/log/log.h"
#include "tests/unit/agent/net/kern_lab.h"

#define LOOPBACK IP(127, 0, 0, 1)
#define GATEWAY  IP(10, 0, 0, 2)
#define TASK     IP(10, 0, 0, 6)

static void on_node(struct fixture *f, const char *script)
{
    assert_int_equal(lab_run(f->lab.nodes[0].ns, "set -e; %s", script), 0);
}

/* The client is node 1's router. It also has that node's ingress address and the task's. */
static void overlapping_network(struct fixture *f)
{
    assert_int_equal(lab_run(f->lab.client, "ip address add 10.0.0.2/32 dev lo && "
                                            "ip address add 10.0.0.6/32 dev lo && "
                                            "echo 2 >/proc/sys/net/ipv4/conf/all/arp_announce"),
                     0);
    on_node(f,
            "ip route add default via 198.51.100.9; echo 1 >/proc/sys/net/ipv4/conf/all/rp_filter");
    mesh_network(f);
}

static void check_routing(struct fixture *f)
{
    assert_int_equal(kern_routing_check(lab_in(&f->lab, 0), &f->err), 0);
    lab_out(&f->lab);
}

static void assert_published(struct fixture *f, int listener)
{
    assert_true(lab_reaches(f->lab.client, NODE1, 8080, listener, NULL));
    assert_true(lab_reaches(f->lab.nodes[0].ns, NODE1, 8080, listener, NULL));
    assert_true(lab_reaches(f->lab.nodes[0].ns, LOOPBACK, 8080, listener, NULL));
    assert_true(lab_reaches(f->c[1], GATEWAY, 8080, listener, NULL));
}

static void host_reaches_and_serves_machines_with_ingress_addresses(void **state)
{
    static const uint32_t machines[] = { GATEWAY, TASK };
    struct fixture *f = *state;
    SW_CLEANUP(sw_close_ptr) int remote = lab_listen(f->lab.client, 0, 80);
    SW_CLEANUP(sw_close_ptr) int host = lab_listen(f->lab.nodes[0].ns, 0, 22);
    SW_CLEANUP(sw_close_ptr) int task = -1;
    uint32_t peer;

    overlapping_network(f);
    attach(f, 0, 0, 0, 0);
    task = lab_listen(f->c[1], 0, 80);
    for (size_t i = 0; i < SW_ARRAY_LEN(machines); i++) {
        assert_int_equal(lab_run(f->lab.client, "ip route replace 198.51.100.1 dev u0 src %s",
                                 sw_ip4_text(machines[i]).s),
                         0);
        assert_true(lab_reaches(f->lab.nodes[0].ns, machines[i], 80, remote, NULL));
        assert_true(lab_reaches(f->c[0], machines[i], 80, remote, NULL));
        assert_true(lab_reaches(f->lab.client, NODE1, 22, host, &peer));
        assert_int_equal(peer, machines[i]);
        assert_published(f, task);
    }
}

static void dnat_of_other_software_uses_the_routes_of_the_host(void **state)
{
    struct fixture *f = *state;
    SW_CLEANUP(sw_close_ptr) int remote = lab_listen(f->lab.client, 0, 80);

    overlapping_network(f);
    on_node(f,
            "nft 'add table ip mine; add chain ip mine out { type nat hook output priority -100; };"
            "add rule ip mine out tcp dport 81 dnat to 10.0.0.6:80'");
    assert_true(lab_reaches(f->lab.nodes[0].ns, NODE1, 81, remote, NULL));
}

static void published_ports_work_with_an_unreachable_route_for_the_subnet(void **state)
{
    struct fixture *f = *state;
    SW_CLEANUP(sw_close_ptr) int task = -1;

    overlapping_network(f);
    task = lab_listen(f->c[1], 0, 80);
    on_node(f, "ip route add unreachable 10.0.0.0/8");
    assert_published(f, task);
}

static void rules_move_before_those_of_a_vpn_and_go_with_the_network(void **state)
{
    struct fixture *f = *state;
    SW_CLEANUP(sw_close_ptr) int remote = lab_listen(f->lab.client, 0, 80);
    SW_CLEANUP(sw_close_ptr) int task = -1;

    overlapping_network(f);
    task = lab_listen(f->c[1], 0, 80);
    on_node(f, "ip route add default via 198.51.100.9 table 51820;" /* as wg-quick does */
               "ip rule add not fwmark 51820 table 51820;"
               "ip rule add table main suppress_prefixlength 0;"
               "echo 1 >/proc/sys/net/ipv4/conf/all/src_valid_mark");
    assert_false(lab_reaches(f->lab.nodes[0].ns, NODE1, 8080, remote, NULL)); /* fails closed */
    check_routing(f);
    assert_published(f, task);
    on_node(f, "test $(ip rule | wc -l) = 9");
    assert_int_equal(kern_purge(lab_in(&f->lab, 0), false, &f->err), 0);
    lab_out(&f->lab);
    on_node(f, "test $(ip rule | wc -l) = 5; ! ip route show table all | grep 21335");
}

static void established_flows_fail_closed_without_the_routing_rule(void **state)
{
    static const char *const faults[] = { "ip rule delete fwmark 0x10000000/0x10000000",
                                          "ip rule add table main" };
    const struct sockaddr_in to = { AF_INET, htons(5353), { htonl(NODE1) }, { 0 } };
    struct fixture *f = *state;
    SW_CLEANUP(sw_close_ptr) int external = lab_udp(f->lab.client, CLIENT, 4000);
    SW_CLEANUP(sw_close_ptr) int local = lab_udp(f->lab.nodes[0].ns, NODE1, 4000);
    SW_CLEANUP(sw_close_ptr) int task = -1;

    overlapping_network(f);
    task = lab_udp(f->c[1], 0, 53);
    on_node(f, "nft 'add table ip test; add chain ip test last { type filter hook postrouting "
               "priority 500; }; add rule ip test last oifname != swgw udp dport 53 counter'");
    for (size_t i = 0; i < SW_ARRAY_LEN(faults); i++) {
        assert_true(lab_udp_echo(external, NODE1, 5353, task, CLIENT));
        assert_true(lab_udp_echo(local, NODE1, 5353, task, NODE1));
        on_node(f, faults[i]);
        (void)sendto(local, "x", 1, 0, (const struct sockaddr *)&to, sizeof(to));
        assert_false(lab_udp_echo(external, NODE1, 5353, task, CLIENT));
        on_node(f, "nft list table ip test | grep -q 'packets 0 '");
        check_routing(f);
    }
    assert_true(lab_udp_echo(external, NODE1, 5353, task, CLIENT));
}

static void host_connects_to_tasks_without_a_route_or_with_the_documented_rule(void **state)
{
    struct fixture *f = *state;
    SW_CLEANUP(sw_close_ptr) int task = -1;

    on_node(f, "ip rule add priority 32000 iif lo table 21335");
    overlapping_network(f);
    task = lab_listen(f->c[1], 0, 80);
    check_routing(f);
    assert_true(lab_reaches(f->lab.nodes[0].ns, TASK, 80, task, NULL));
    assert_published(f, task);
    on_node(f, "ip rule delete priority 32000; ip route delete default");
    assert_true(lab_reaches(f->lab.nodes[0].ns, TASK, 80, task, NULL));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(host_reaches_and_serves_machines_with_ingress_addresses),
        T(dnat_of_other_software_uses_the_routes_of_the_host),
        T(published_ports_work_with_an_unreachable_route_for_the_subnet),
        T(rules_move_before_those_of_a_vpn_and_go_with_the_network),
        T(established_flows_fail_closed_without_the_routing_rule),
        T(host_connects_to_tasks_without_a_route_or_with_the_documented_rule),
    };

    sw_log_init("test_ingress_route", SW_LOG_ERROR);
    if (!lab_possible()) {
        print_message("skipped: needs root and network namespaces\n");
        return 0;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
