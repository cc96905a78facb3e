/* SPDX-License-Identifier: Apache-2.0
 * test_kern_host.c - agent/net/kernel on a host that has its own firewall and clients. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/base/problem/problem.h"
#include "common/log/log.h"
#include "tests/unit/agent/net/kern_lab.h"

/* Docker sets the FORWARD policy to DROP. */
static void published_ports_work_with_forward_policy_drop(void **state)
{
    struct fixture *f = *state;
    int ns = f->lab.nodes[0].ns;
    int l;

    if (access("/usr/sbin/iptables", X_OK) != 0) {
        print_message("skipped: needs iptables\n");
        return;
    }
    mesh_network(f);
    assert_int_equal(lab_run(ns, "iptables -P FORWARD DROP"), 0);
    l = lab_listen(f->c[1], 0, 80);
    assert_false(lab_reaches(f->lab.client, NODE1, 8080, l, NULL));
    for (int i = 0; i < 2; i++) { /* the second call changes nothing */
        kern_firewall(lab_in(&f->lab, 0), true);
        lab_out(&f->lab);
    }
    assert_true(lab_reaches(f->lab.client, NODE1, 8080, l, NULL));
    assert_int_equal(lab_run(ns, "test $(iptables -S FORWARD | wc -l) = 8"), 0);
    kern_firewall(lab_in(&f->lab, 0), false);
    lab_out(&f->lab);
    assert_int_equal(lab_run(ns, "test $(iptables -S FORWARD | wc -l) = 1"), 0);
    close(l);
}

static void docker_user_rule_blocks_a_published_port(void **state)
{
    struct fixture *f = *state;
    int ns = f->lab.nodes[0].ns;
    int l;

    if (access("/usr/sbin/iptables", X_OK) != 0) {
        print_message("skipped: needs iptables\n");
        return;
    }
    mesh_network(f);
    l = lab_listen(f->c[1], 0, 80);
    kern_firewall(lab_in(&f->lab, 0), true);
    lab_out(&f->lab);
    assert_true(lab_reaches(f->lab.client, NODE1, 8080, l, NULL));
    assert_int_equal(lab_run(ns, "iptables -I DOCKER-USER -p tcp -m conntrack --ctorigdstport 8080 "
                                 "--ctdir ORIGINAL -j DROP"),
                     0);
    assert_false(lab_reaches(f->lab.client, NODE1, 8080, l, NULL));
    lab_kern_stop(&f->lab, 0); /* the rule survives a restart of swarmd */
    lab_kern_start(&f->lab, 0);
    kern_firewall(lab_in(&f->lab, 0), true);
    kern_firewall(f->lab.nodes[0].k, false);
    lab_out(&f->lab);
    assert_int_equal(lab_run(ns, "test $(iptables -S DOCKER-USER | wc -l) = 2"), 0);
    assert_int_equal(lab_run(ns, "iptables -C FORWARD -j DOCKER-USER"), 0);
    close(l);
}

static void foreign_drop_chain_is_reported_until_it_accepts_our_links(void **state)
{
    struct fixture *f = *state;
    int ns = f->lab.nodes[0].ns;
    struct kern *k = f->lab.nodes[0].k;
    int l;

    mesh_network(f);
    l = lab_listen(f->c[1], 0, 80);
    assert_int_equal(lab_run(ns,
                             "nft 'add table inet mine; add chain inet mine passing { type filter "
                             "hook forward priority 0; policy drop; }'"),
                     0);
    kern_firewall(lab_in(&f->lab, 0), true);
    assert_string_equal(k->foreign, "inet mine passing");
    lab_out(&f->lab);
    assert_false(lab_reaches(f->lab.client, NODE1, 8080, l, NULL));
    assert_true(problem_is_set("forwarding-blocked", 0));
    assert_int_equal(lab_run(ns, "nft add rule inet mine passing ip saddr != 203.0.113.9 accept"),
                     0);
    kern_firewall(lab_in(&f->lab, 0), true);
    lab_out(&f->lab);
    assert_true(lab_reaches(f->lab.client, NODE1, 8080, l, NULL));
    assert_false(problem_is_set("forwarding-blocked", 0));
    assert_true(problem_is_set("forwarding-filtered", 0));
    assert_int_equal(lab_run(ns, "nft flush chain inet mine passing"), 0);
    assert_int_equal(lab_run(ns, "nft 'add rule inet mine passing iifname \"swgw\" accept; "
                                 "add rule inet mine passing oifname \"swgw\" accept'"),
                     0);
    kern_firewall(lab_in(&f->lab, 0), true);
    assert_string_equal(k->foreign, "");
    assert_false(problem_is_set("forwarding-filtered", 0));
    lab_out(&f->lab);
    assert_true(lab_reaches(f->lab.client, NODE1, 8080, l, NULL));
    close(l);
}

static void flushed_rules_are_detected_and_rebuilt(void **state)
{
    struct fixture *f = *state;
    int ns = f->lab.nodes[0].ns;
    struct kern *k;
    int l;

    mesh_network(f);
    l = lab_listen(f->c[1], 0, 80);
    assert_false(kern_ruleset_check(lab_in(&f->lab, 0)));
    lab_out(&f->lab);
    assert_int_equal(lab_run(ns, "nft flush ruleset"), 0);
    assert_int_equal(lab_connect(f->lab.client, NODE1, 8080), -ECONNREFUSED);
    k = lab_in(&f->lab, 0);
    assert_true(kern_ruleset_check(k));
    lab_out(&f->lab);
    assert_int_equal(lab_run(ns, "grep -q 0 /proc/sys/net/ipv4/conf/swgw/route_localnet"), 0);
    if (kern_repair(lab_in(&f->lab, 0), &f->err) < 0)
        fail_msg("%s", f->err.msg);
    assert_false(kern_ruleset_check(k));
    lab_out(&f->lab);
    assert_true(lab_reaches(f->lab.client, NODE1, 8080, l, NULL));
    assert_true(lab_reaches(ns, IP(127, 0, 0, 1), 8080, l, NULL));
    close(l);
}

/* The client's namespace stands in for the iSCSI target. */
static void containers_cannot_reach_iscsi_on_link_local_addresses(void **state)
{
    const uint32_t target = IP(169, 254, 77, 2);
    struct fixture *f = *state;
    int iscsi = lab_listen(f->lab.client, 0, 3260);
    int other = lab_listen(f->lab.client, 0, 3261);

    assert_int_equal(lab_run(f->lab.client, "ip address add 169.254.77.2/32 dev u0"), 0);
    f->lab.nodes[1].k->defaults.iscsi = NET_ISCSI_ALLOW;
    for (unsigned i = 0; i < LAB_NODES; i++)
        assert_int_equal(lab_run(f->lab.nodes[i].ns, "ip route add 169.254.77.2 dev u0"), 0);
    mesh_network(f);
    attach(f, 0, 0, 0, 0);
    assert_int_equal(lab_connect(f->c[0], target, 3260), -ECONNREFUSED);
    assert_true(lab_reaches(f->c[0], target, 3261, other, NULL));
    assert_true(lab_reaches(f->c[0], CLIENT, 3260, iscsi, NULL));
    assert_true(lab_reaches(f->lab.nodes[0].ns, target, 3260, iscsi, NULL));
    assert_true(lab_reaches(f->c[1], target, 3260, iscsi, NULL));
    close(iscsi);
    close(other);
}

/* The mock has an address that no cloud uses, in the client's namespace. */
static void containers_are_refused_by_a_metadata_service_but_not_by_its_dns(void **state)
{
    const uint32_t mock = IP(169, 254, 77, 2);
    struct fixture *f = *state;
    SW_CLEANUP(sw_close_ptr) int http = lab_listen(f->lab.client, 0, 80);
    SW_CLEANUP(sw_close_ptr) int iscsi = lab_listen(f->lab.client, 0, 3260);
    SW_CLEANUP(sw_close_ptr) int dns = lab_listen(f->lab.client, 0, 53);
    SW_CLEANUP(sw_close_ptr) int dns_udp = -1;
    SW_CLEANUP(sw_close_ptr) int resolver = -1;

    assert_int_equal(lab_run(f->lab.client, "ip address add 169.254.77.2/32 dev u0"), 0);
    assert_int_equal(lab_run(f->lab.nodes[0].ns, "ip route add 169.254.77.2 dev u0"), 0);
    f->lab.nodes[0].k->drop_link_local = true;
    f->lab.nodes[0].k->defaults.iscsi = NET_ISCSI_ALLOW;
    mesh_network(f);
    attach(f, 0, 0, 0, 0);
    assert_int_equal(lab_connect(f->c[0], mock, 80), -ECONNREFUSED);
    assert_true(lab_reaches(f->lab.nodes[0].ns, mock, 80, http, NULL));
    assert_true(lab_reaches(f->c[0], CLIENT, 80, http, NULL));
    assert_true(lab_reaches(f->c[0], mock, 3260, iscsi, NULL));
    assert_true(lab_reaches(f->c[0], mock, 53, dns, NULL));
    dns_udp = lab_udp(f->lab.client, mock, 53);
    resolver = lab_udp(f->c[0], 0, 0);
    assert_true(lab_udp_echo(resolver, mock, 53, dns_udp, NODE1));
}

static void unencrypted_overlay_behind_nat_refuses_containers(void **state)
{
    const struct sw_ip public = sw_ip4(IP(203, 0, 113, 1));
    struct fixture *f = *state;
    struct net_attachment at = { .network = NET, .addr = IP(10, 0, 1, 5) };
    struct net_attach a = { .container_id = "c0", .attachments = &at, .n_attachments = 1 };
    struct kern_spec s = { .a = &a, .ns = lab_ns(&f->lab) };
    struct kern *k = lab_in(&f->lab, 0);
    Swarm__V1__NetworkTableDiff d;
    Swarm__V1__NetworkTableDiff *diffs[] = { &d };
    struct kern_cont *c;

    build_start(&f->b, NET, IP(10, 0, 1, 0), 24);
    build_node(&f->b, 1, "203.0.113.1", 0);
    d = table_as_diff(&f->b.t);
    assert_int_equal(kern_identity(k, 1, &public, 0, &f->err), 0);
    assert_int_equal(kern_apply(k, diffs, 1, &f->err), SW_E_PRECONDITION);
    assert_int_equal(kern_attach(k, &s, &c, &f->err), SW_E_PRECONDITION);
    lab_out(&f->lab);
    assert_non_null(strstr(f->err.msg, "data path address 203.0.113.1"));
}

static void reused_ingress_address_keeps_a_neighbor_entry_only_if_remote(void **state)
{
    static const char *const has_entry = "ip neighbor show nud permanent | grep -q '^10.0.0.7 '";
    struct fixture *f = *state;

    mesh_network(f);
    build_endpoint(&f->b, SERVICE, 1, IP(10, 0, 0, 7));
    apply(f);
    f->b.t.n_endpoints--;
    apply(f);
    assert_int_equal(lab_run(f->lab.nodes[0].k->overlay, "%s", has_entry), 0);
    f->b.t.n_endpoints++;
    apply(f);
    assert_int_equal(lab_run(f->lab.nodes[0].k->overlay, "! %s", has_entry), 0);
    assert_int_equal(lab_run(f->lab.nodes[1].k->overlay, "%s", has_entry), 0);
    f->b.t.n_endpoints--;
    apply(f);
    build_service(&f->b, SERVICE + 1, IP(10, 0, 0, 7));
    build_port(&f->b, SWARM__V1__PORT_CONFIG__PROTOCOL__TCP, 8081, 80);
    apply(f);
    assert_int_equal(lab_run(f->lab.nodes[1].k->overlay, "! %s", has_entry), 0);
}

static void nodes_of_a_removed_network_lose_vxlan_access(void **state)
{
    struct fixture *f = *state;
    int ns = f->lab.nodes[0].ns;

    mesh_network(f);
    assert_int_equal(lab_run(ns, "nft list ruleset | grep -q 198.51.100.2"), 0);
    assert_int_equal(kern_remove(lab_in(&f->lab, 0), MESH, &f->err), 0);
    assert_false(kern_ruleset_check(f->lab.nodes[0].k));
    lab_out(&f->lab);
    assert_int_equal(lab_run(ns, "! nft list ruleset | grep -q 198.51.100.2"), 0);
}

/* The port is reserved even before a VXLAN device listens on it. */
static void vxlan_port_cannot_be_published(void **state)
{
    struct fixture *f = *state;
    struct net_port p = { .proto = NET_UDP, .target = 53, .published = NET_DATA_PORT + 1 };
    struct net_attach a = { .container_id = "h", .ports = &p, .n_ports = 1 };
    struct kern_spec s = { .a = &a, .ns = dup(f->lab.client) };
    struct kern_cont *c = NULL;

    assert_int_equal(kern_attach(lab_in(&f->lab, 0), &s, &c, &f->err), SW_E_CONFLICT);
    lab_out(&f->lab);
    assert_non_null(strstr(f->err.msg, "already allocated"));
}

/* Many administrators save their rules with "nft list ruleset >/etc/nftables.conf", which also
 * saves swarmd's tables. */
static void restored_copy_of_old_rules_is_detected_and_replaced(void **state)
{
    struct fixture *f = *state;
    int ns = f->lab.nodes[0].ns;
    char saved[80];
    int l;

    (void)snprintf(saved, sizeof(saved), "%s/saved.nft", f->lab.nodes[0].dir);
    mesh_network(f);
    assert_int_equal(lab_run(ns, "(echo flush ruleset; nft list ruleset) > %s", saved), 0);
    f->b.po[0].published = 8082;
    apply(f);
    l = lab_listen(f->c[1], 0, 80);
    assert_true(lab_reaches(f->lab.client, NODE1, 8082, l, NULL));
    assert_int_equal(lab_run(ns, "nft -f %s; rm %s", saved, saved), 0);
    assert_int_equal(lab_connect(f->lab.client, NODE1, 8082), -ECONNREFUSED);
    assert_true(kern_ruleset_check(lab_in(&f->lab, 0)));
    if (kern_repair(f->lab.nodes[0].k, &f->err) < 0)
        fail_msg("%s", f->err.msg);
    assert_false(kern_ruleset_check(f->lab.nodes[0].k));
    lab_out(&f->lab);
    assert_true(lab_reaches(f->lab.client, NODE1, 8082, l, NULL));
    close(l);
}

/* A client that keeps sending from one port keeps its first conntrack entry alive. */
static void early_udp_client_is_answered_once_the_port_is_published(void **state)
{
    struct fixture *f = *state;
    struct net_port p = { .proto = NET_UDP, .target = 53, .published = 5354 };
    struct net_attach a = { .container_id = "h", .ports = &p, .n_ports = 1 };
    struct kern_spec s = { .a = &a };
    struct kern_cont *c = NULL;
    int client = lab_udp(f->lab.client, 0, 0);
    int server;
    char x;

    (void)lab_udp_ask(client, NODE1, 5353, "x", 1, &x, 1);
    (void)lab_udp_ask(client, NODE1, 5354, "x", 1, &x, 1);
    mesh_network(f);
    server = lab_udp(f->c[1], 0, 53);
    assert_true(lab_udp_echo(client, NODE1, 5353, server, CLIENT));
    f->b.t.n_services = 0; /* unpublish the port */
    f->b.t.n_endpoints = 0;
    apply(f);
    assert_false(lab_udp_echo(client, NODE1, 5353, server, CLIENT));
    f->b.t.n_services = 1; /* publish it again */
    f->b.t.n_endpoints = 1;
    apply(f);
    assert_true(lab_udp_echo(client, NODE1, 5353, server, CLIENT));
    close(server);
    for (int i = 0; i < 2; i++) { /* host mode: another container each time */
        int ns = lab_ns(&f->lab);

        s.ns = dup(ns);
        if (kern_attach(lab_in(&f->lab, 0), &s, &c, &f->err) < 0)
            fail_msg("%s", f->err.msg);
        lab_out(&f->lab);
        server = lab_udp(ns, 0, 53);
        assert_true(lab_udp_echo(client, NODE1, 5354, server, CLIENT));
        close(server);
        kern_detach(lab_in(&f->lab, 0), &(const char *){ "h" }, 1);
        lab_out(&f->lab);
        (void)lab_udp_ask(client, NODE1, 5354, "x", 1, &x, 1);
        close(ns);
    }
    close(client);
}

/* Without a quorum the managers cannot remove the endpoints of a dead node. */
static void udp_clients_move_away_from_an_unreachable_node(void **state)
{
    struct fixture *f = *state;
    int client = lab_udp(f->lab.client, 0, 0);
    const uint64_t silent = 2;
    int s[2];

    mesh_network(f);
    s[0] = lab_udp(f->c[1], 0, 53);
    assert_true(lab_udp_echo(client, NODE1, 5353, s[0], CLIENT));
    build_endpoint(&f->b, SERVICE, 1, IP(10, 0, 0, 5));
    apply(f);
    attach(f, 0, 0, 0, IP(10, 0, 0, 5));
    s[1] = lab_udp(f->c[0], 0, 53);
    assert_true(lab_udp_echo(client, NODE1, 5353, s[0], CLIENT)); /* same backend */
    assert_int_equal(
        kern_silence(lab_in(&f->lab, 0), &silent, &(enum kern_reach){ KERN_NO_PATH }, 1, &f->err),
        0);
    lab_out(&f->lab);
    assert_true(lab_udp_echo(client, NODE1, 5353, s[0], CLIENT)); /* the network is unencrypted */
    assert_int_equal(
        kern_silence(lab_in(&f->lab, 0), &silent, &(enum kern_reach){ KERN_SILENT }, 1, &f->err),
        0);
    lab_out(&f->lab);
    assert_true(lab_udp_echo(client, NODE1, 5353, s[1], CLIENT));
    close(s[0]);
    close(s[1]);
    close(client);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(published_ports_work_with_forward_policy_drop),
        T(docker_user_rule_blocks_a_published_port),
        T(foreign_drop_chain_is_reported_until_it_accepts_our_links),
        T(flushed_rules_are_detected_and_rebuilt),
        T(containers_cannot_reach_iscsi_on_link_local_addresses),
        T(containers_are_refused_by_a_metadata_service_but_not_by_its_dns),
        T(unencrypted_overlay_behind_nat_refuses_containers),
        T(reused_ingress_address_keeps_a_neighbor_entry_only_if_remote),
        T(nodes_of_a_removed_network_lose_vxlan_access),
        T(vxlan_port_cannot_be_published),
        T(restored_copy_of_old_rules_is_detected_and_replaced),
        T(early_udp_client_is_answered_once_the_port_is_published),
        T(udp_clients_move_away_from_an_unreachable_node),
    };

    sw_log_init("test_kern_host", SW_LOG_ERROR);
    if (!lab_possible()) {
        print_message("skipped: needs root and network namespaces\n");
        return 0;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
