/* SPDX-License-Identifier: Apache-2.0
 * test_kern.c - the kernel half against real namespaces: two nodes, containers, a client. */
#include <errno.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/base/problem/problem.h"
#include "agent/net/kernel/kern_priv.h"
#include "agent/net/net_priv.h"
#include "common/log/log.h"
#include "tests/unit/agent/net/kern_lab.h"

/* Plain network 10.0.1.0/24: endpoints .5 on node 1, .6 and .7 on node 2, all of one service. */
static void plain_network(struct fixture *f)
{
    build_start(&f->b, NET, IP(10, 0, 1, 0), 24);
    build_node(&f->b, 1, "198.51.100.1", 0);
    build_node(&f->b, 2, "198.51.100.2", 0);
    build_service(&f->b, SERVICE, VIP);
    build_endpoint(&f->b, 0, 1, IP(10, 0, 1, 5));
    build_endpoint(&f->b, SERVICE, 2, IP(10, 0, 1, 6));
    build_endpoint(&f->b, SERVICE, 2, IP(10, 0, 1, 7));
    apply(f);
    attach(f, 0, 0, IP(10, 0, 1, 5), 0);
    attach(f, 1, 1, IP(10, 0, 1, 6), 0);
    attach(f, 2, 1, IP(10, 0, 1, 7), 0);
}

static void containers_of_two_nodes_talk_over_plain_vxlan(void **state)
{
    struct fixture *f = *state;
    uint32_t peer = 0;
    int l;

    plain_network(f);
    l = lab_listen(f->c[1], 0, 80);
    assert_true(lab_reaches(f->c[0], IP(10, 0, 1, 6), 80, l, &peer));
    assert_int_equal(peer, IP(10, 0, 1, 5));
    assert_true(lab_reaches(f->c[2], IP(10, 0, 1, 6), 80, l, &peer)); /* on the same node */
    assert_int_equal(peer, IP(10, 0, 1, 7));
    close(l);
}

static void address_is_reusable_before_the_detached_links_are_deleted(void **state)
{
    struct fixture *f = *state;
    const int node = f->lab.nodes[1].ns;
    struct kern *k = f->lab.nodes[1].k;
    char route[96];
    int l;

    plain_network(f);
    (void)snprintf(route, sizeof(route), "ip route show %s | grep -q .",
                   sw_ip4_text(kern_cont_find(k, "c1")->egress_addr).s);
    assert_int_equal(lab_run(node, "%s", route), 0);
    kern_detach(lab_in(&f->lab, 1), &(const char *){ "c1" }, 1);
    lab_out(&f->lab);
    assert_int_not_equal(lab_run(node, "%s", route), 0);
    assert_int_not_equal(
        lab_run(k->overlay, "bridge fdb show | grep -q '^02:42:0a:00:01:06 dev swv'"), 0);
    assert_int_equal(lab_run(f->c[1], "test $(ip link show | grep -c 'eth.*NO-CARRIER') = 2"), 0);

    attach(f, 3, 1, IP(10, 0, 1, 6), 0);
    l = lab_listen(f->c[3], 0, 80);
    assert_true(lab_reaches(f->c[0], IP(10, 0, 1, 6), 80, l, NULL));
    kern_delete_links(lab_in(&f->lab, 1));
    lab_out(&f->lab);
    assert_int_not_equal(lab_run(f->c[1], "ip link show | grep -q 'eth[01]'"), 0);
    assert_true(lab_reaches(f->c[0], IP(10, 0, 1, 6), 80, l, NULL));
    assert_true(lab_reaches(f->c[2], IP(10, 0, 1, 6), 80, l, NULL));
    close(l);
}

/* Its new links have the same names as the old ones. */
static void restarted_container_replaces_its_detached_links(void **state)
{
    struct fixture *f = *state;
    int l;

    plain_network(f);
    kern_detach(lab_in(&f->lab, 1), &(const char *){ "c1" }, 1);
    lab_out(&f->lab);
    f->c[1] = lab_ns(&f->lab);
    attach(f, 1, 1, IP(10, 0, 1, 6), 0);
    kern_delete_links(lab_in(&f->lab, 1));
    lab_out(&f->lab);
    assert_int_equal(lab_run(f->c[1], "test $(ip link show | grep -c 'eth.*LOWER_UP') = 2"), 0);
    l = lab_listen(f->c[1], 0, 80);
    assert_true(lab_reaches(f->c[0], IP(10, 0, 1, 6), 80, l, NULL));
    close(l);
}

/* A start that fails after the attach keeps the sandbox, and its networks may change before the next. */
static void namespace_can_be_attached_to_other_networks_right_after_a_detach(void **state)
{
    struct fixture *f = *state;

    plain_network(f);
    kern_detach(lab_in(&f->lab, 1), &(const char *){ "c1" }, 1);
    lab_out(&f->lab);
    attach(f, 1, 1, 0, 0);
    assert_int_equal(lab_run(f->c[1], "test $(ip link show | grep -c ': eth') = 1"), 0);
}

/* Return: why the first node refuses a container on a dual-stack network. */
static const char *dual_stack_refusal(struct fixture *f)
{
    static char subnet6[] = "fd00:1::/64";
    struct net_attachment at = { .network = NET, .addr = IP(10, 0, 1, 5) };
    struct kern_port port;
    int r;

    build_start(&f->b, NET, IP(10, 0, 1, 0), 24);
    f->b.t.subnet6 = subnet6;
    build_node(&f->b, 1, "198.51.100.1", 0);
    build_endpoint(&f->b, 0, 1, at.addr);
    apply(f);
    r = attach_port(lab_in(&f->lab, 0), &port, &at, &f->err);
    lab_out(&f->lab);
    assert_int_equal(r, SW_E_UNSUPPORTED);
    return f->err.msg;
}

static void kernel_without_ipv6_refuses_only_dual_stack_networks(void **state)
{
    struct fixture *f = *state;
    struct kern *k = lab_in(&f->lab, 0);

    lab_out(&f->lab);
    k->ip6_in_kernel = k->ip6_on_node = false;
    mesh_network(f);
    assert_int_equal(attach(f, 3, 0, 0, IP(10, 0, 0, 9))->ifaces[0].ip6.ip.len, 0);
    assert_string_equal(dual_stack_refusal(f),
                        "subnet fd00:1::/64 needs IPv6, which is disabled in this node's kernel");
}

static void unencrypted_dual_stack_network_needs_room_for_the_minimum_mtu(void **state)
{
    struct fixture *f = *state;

    lab_in(&f->lab, 0)->underlay_mtu = 1329;
    lab_out(&f->lab);
    assert_non_null(strstr(dual_stack_refusal(f), "leaves an unencrypted network only 1279"));
}

static void a_vip_reaches_every_backend_in_turn(void **state)
{
    struct fixture *f = *state;
    unsigned hits[2] = { 0, 0 };
    int l[2];

    plain_network(f);
    l[0] = lab_listen(f->c[1], 0, 80);
    l[1] = lab_listen(f->c[2], 0, 80);
    for (int i = 0; i < 6; i++) {
        int a = lab_connect(f->c[0], VIP, 80);
        int b;

        assert_true(a >= 0);
        for (int j = 0; j < 2; j++) {
            b = accept(l[j], NULL, NULL);
            if (b >= 0) {
                hits[j]++;
                assert_true(lab_echo(a, b));
                close(b);
            }
        }
        close(a);
    }
    assert_int_equal(hits[0], 3);
    assert_int_equal(hits[1], 3);
    close(l[0]);
    close(l[1]);
}

static void interfaces_are_described_measured_and_counted(void **state)
{
    struct fixture *f = *state;
    const struct net_result *r;
    struct net_counters c[4];
    int l;

    plain_network(f);
    build_endpoint(&f->b, 0, 1, IP(10, 0, 1, 8));
    apply(f);
    r = attach(f, 3, 0, IP(10, 0, 1, 8), 0);
    assert_int_equal(r->n_ifaces, 2);
    assert_string_equal(r->ifaces[0].name, "eth0");
    assert_int_equal(r->ifaces[0].network, NET);
    assert_int_equal(r->ifaces[0].mtu, 1450); /* 1500 less VXLAN over IPv4 */
    assert_int_equal(r->ifaces[0].prefix_len, 24);
    assert_memory_equal(r->ifaces[0].mac, "\x02\x42\x0a\x00\x01\x08", 6);
    assert_string_equal(r->ifaces[1].name, "eth1");
    assert_int_equal(r->ifaces[1].gateway, IP(172, 18, 0, 1));
    l = lab_listen(f->c[1], 0, 80);
    assert_true(lab_reaches(f->c[3], IP(10, 0, 1, 6), 80, l, NULL));
    assert_int_equal(kern_counters(lab_in(&f->lab, 0), "c3", c, 4), 2);
    lab_out(&f->lab);
    assert_string_equal(c[0].name, "eth0");
    assert_true(c[0].tx_packets >= 3 && c[0].rx_packets >= 2);
    close(l);
}

static void a_drained_backend_keeps_its_connections_and_gets_no_new_ones(void **state)
{
    struct fixture *f = *state;
    int l[2];
    int a, b;

    plain_network(f);
    f->b.ep[2].serving = false; /* only .6 */
    apply(f);
    l[0] = lab_listen(f->c[1], 0, 80);
    l[1] = lab_listen(f->c[2], 0, 80);
    a = lab_connect(f->c[0], VIP, 80);
    assert_true(a >= 0);
    b = lab_accept(l[0], NULL);
    assert_true(b >= 0);
    f->b.ep[1].serving = false;
    f->b.ep[2].serving = true; /* only .7 */
    apply(f);
    assert_true(lab_echo(a, b));
    for (int i = 0; i < 3; i++)
        assert_true(lab_reaches(f->c[0], VIP, 80, l[1], NULL));
    f->b.ep[2].serving = false; /* none */
    apply(f);
    assert_true(lab_echo(a, b));
    assert_int_equal(lab_connect(f->c[0], VIP, 80), -ECONNREFUSED);
    close(a);
    close(b);
    close(l[0]);
    close(l[1]);
}

static void a_connection_to_an_endpoint_that_is_gone_is_reset(void **state)
{
    struct fixture *f = *state;
    char c;
    int l, a, b;

    plain_network(f);
    f->b.ep[2].serving = false;
    apply(f);
    l = lab_listen(f->c[1], 0, 80);
    a = lab_connect(f->c[0], VIP, 80);
    b = lab_accept(l, NULL);
    assert_true(a >= 0 && b >= 0);
    lab_in(&f->lab, 1);
    kern_detach(f->lab.nodes[1].k, &(const char *){ "c1" }, 1);
    lab_out(&f->lab);
    f->b.ep[1] = f->b.ep[2];
    f->b.ep[1].serving = true;
    f->b.t.n_endpoints = 2;
    apply(f);
    assert_int_equal(poll(&(struct pollfd){ .fd = a, .events = POLLIN }, 1, 10000), 1);
    assert_int_equal(recv(a, &c, 1, 0), -1);
    assert_int_equal(errno, ECONNRESET);
    close(a);
    close(b);
    close(l);
}

/* ---------------------------------------------------------------------------- routing mesh */

static void a_published_port_answers_on_every_node_and_the_task_sees_the_client(void **state)
{
    struct fixture *f = *state;
    uint32_t peer = 0;
    int l;

    mesh_network(f);
    l = lab_listen(f->c[1], 0, 80);
    assert_true(lab_reaches(f->lab.client, NODE1, 8080, l, &peer));
    assert_int_equal(peer, CLIENT);
    assert_true(lab_reaches(f->lab.client, NODE2, 8080, l, &peer));
    assert_int_equal(peer, CLIENT);
    close(l);
}

static void the_node_itself_reaches_a_published_port_by_loopback_too(void **state)
{
    struct fixture *f = *state;
    uint32_t peer = 0;
    int l;

    mesh_network(f);
    l = lab_listen(f->c[1], 0, 80);
    for (unsigned i = 0; i < LAB_NODES; i++) {
        int ns = f->lab.nodes[i].ns;

        assert_true(lab_reaches(ns, IP(127, 0, 0, 1), 8080, l, &peer));
        assert_int_equal(peer, IP(10, 0, 0, 2 + i));
        assert_true(lab_reaches(ns, i == 0 ? NODE1 : NODE2, 8080, l, &peer));
        assert_int_equal(peer, i == 0 ? NODE1 : NODE2);
        assert_true(lab_reaches(ns, i == 0 ? NODE2 : NODE1, 8080, l, &peer));
    }
    close(l);
}

static void a_task_reaches_its_own_published_port_through_any_node(void **state)
{
    struct fixture *f = *state;
    int l;

    mesh_network(f);
    l = lab_listen(f->c[1], 0, 80);
    assert_true(lab_reaches(f->c[1], NODE1, 8080, l, NULL));
    assert_true(lab_reaches(f->c[1], NODE2, 8080, l, NULL));
    assert_true(lab_reaches(f->c[1], IP(10, 0, 0, 2), 8080, l, NULL));
    assert_true(lab_reaches(f->c[1], IP(10, 0, 0, 3), 8080, l, NULL));
    close(l);
}

/* A client's TCP timestamps and sequence numbers depend on the destination address. A TIME_WAIT
 * socket left by a connection through one node would reject the next one through the other node. */
static void a_client_may_use_its_port_again_through_another_node(void **state)
{
    struct fixture *f = *state;
    int l, a, b;

    mesh_network(f);
    l = lab_listen(f->c[1], 0, 80);
    a = lab_connect(f->lab.client, NODE1, 8080);
    b = lab_accept(l, NULL);
    assert_true(a >= 0 && b >= 0 && lab_echo(a, b));
    close(b); /* the side that closes first would enter TIME_WAIT */
    assert_int_equal(lab_run(f->c[1], "grep -q 'TCP: inuse .* tw 0 ' /proc/net/sockstat"), 0);
    close(a);
    for (int i = 0; i < 50; i++)
        if (lab_run(f->c[1], "ss -tanH | grep -v LISTEN | grep -q .") != 0)
            break;
    assert_int_equal(lab_run(f->c[1], "grep -q 'TCP: inuse .* tw 0 ' /proc/net/sockstat"), 0);
    close(l);
}

static void udp_is_published_with_the_client_address_kept(void **state)
{
    struct fixture *f = *state;
    int server, client;

    mesh_network(f);
    server = lab_udp(f->c[1], 0, 53);
    for (unsigned i = 1; i <= LAB_NODES; i++) {
        client = lab_udp(f->lab.client, 0, 0);
        assert_true(lab_udp_echo(client, IP(198, 51, 100, i), 5353, server, CLIENT));
        close(client);
    }
    close(server);
}

static void udp_client_of_a_previously_idle_node_moves_to_the_next_task(void **state)
{
    struct fixture *f = *state;
    SW_CLEANUP(sw_close_ptr) int client = lab_udp(f->lab.client, 0, 0);
    SW_CLEANUP(sw_close_ptr) int first = -1;
    SW_CLEANUP(sw_close_ptr) int second = -1;

    mesh_network(f);
    first = lab_udp(f->c[1], 0, 53);
    /* An entry without DNAT, because an empty conntrack table is never read. */
    second = lab_udp(f->lab.nodes[0].ns, 0, 99);
    assert_true(lab_udp_echo(client, NODE1, 99, second, CLIENT));
    close(second);
    for (unsigned i = 0; i < 2; i++) {
        build_endpoint(&f->b, SERVICE, 2, IP(10, 0, 0, 8));
        apply(f);
        f->b.t.n_endpoints--;
        apply(f);
        assert_int_equal(f->lab.nodes[0].k->mesh_idle.link != 0, i == 0);
        if (i == 0)
            assert_true(lab_udp_echo(client, NODE1, 5353, first, CLIENT));
    }
    f->b.ep[0].addr = IP(10, 0, 0, 7);
    apply(f);
    attach(f, 2, 1, 0, IP(10, 0, 0, 7));
    second = lab_udp(f->c[2], 0, 53);
    assert_true(lab_udp_echo(client, NODE1, 5353, second, CLIENT));
}

static void a_published_port_without_task_refuses(void **state)
{
    struct fixture *f = *state;

    mesh_network(f);
    f->b.ep[0].serving = false;
    apply(f);
    for (unsigned i = 0; i < LAB_NODES; i++) {
        assert_int_equal(lab_connect(f->lab.client, i == 0 ? NODE1 : NODE2, 8080), -ECONNREFUSED);
        assert_int_equal(lab_connect(f->lab.nodes[i].ns, IP(127, 0, 0, 1), 8080), -ECONNREFUSED);
    }
}

static void the_mesh_drains_when_a_backend_stops_serving(void **state)
{
    struct fixture *f = *state;
    int l[2];
    int a, b;

    mesh_network(f);
    build_endpoint(&f->b, SERVICE, 1, IP(10, 0, 0, 5))->serving = false;
    apply(f);
    attach(f, 0, 0, 0, IP(10, 0, 0, 5));
    l[0] = lab_listen(f->c[0], 0, 80);
    l[1] = lab_listen(f->c[1], 0, 80);
    a = lab_connect(f->lab.client, NODE1, 8080);
    b = lab_accept(l[1], NULL);
    assert_true(a >= 0 && b >= 0);
    f->b.ep[0].serving = false;
    f->b.ep[1].serving = true;
    apply(f);
    assert_true(lab_echo(a, b));
    for (int i = 0; i < 3; i++)
        assert_true(lab_reaches(f->lab.client, NODE1, 8080, l[0], NULL));
    close(a);
    close(b);
    close(l[0]);
    close(l[1]);
}

static void what_is_not_published_stays_out_of_reach(void **state)
{
    struct fixture *f = *state;
    int task, node;

    mesh_network(f);
    task = lab_listen(f->c[1], 0, 80);
    node = lab_listen(f->lab.nodes[1].ns, 0, 22);
    /* A stranger routes the ingress and the bridge network through the node. */
    assert_int_equal(lab_run(f->lab.client, "ip route add 10.0.0.0/24 via 198.51.100.2"), 0);
    assert_int_equal(lab_run(f->lab.client, "ip route add 172.18.0.0/16 via 198.51.100.2"), 0);
    assert_true(lab_connect(f->lab.client, IP(10, 0, 0, 6), 80) < 0);
    assert_true(lab_connect(f->lab.client, IP(172, 18, 0, 2), 80) < 0);
    /* A task calls the node by its leg. */
    assert_true(lab_connect(f->c[1], IP(10, 0, 0, 3), 22) < 0);
    close(task);
    close(node);
}

static void a_network_may_go_and_come_back(void **state)
{
    struct fixture *f = *state;
    int l;

    mesh_network(f);
    l = lab_listen(f->c[1], 0, 80);
    for (unsigned i = 0; i < LAB_NODES; i++) {
        assert_int_equal(kern_remove(lab_in(&f->lab, i), MESH, &f->err), 0);
        lab_out(&f->lab);
    }
    assert_true(lab_connect(f->lab.client, NODE1, 8080) < 0);
    apply(f);
    for (unsigned i = 0; i < LAB_NODES; i++)
        assert_false(f->lab.nodes[i].k->node_dirty);
    assert_true(lab_reaches(f->lab.client, NODE1, 8080, l, NULL));
    close(l);
}

/* Add 10.9.0.0/24 to the table in f->b. */
static void add_subnet(struct fixture *f)
{
    static Swarm__V1__Subnet subnet = SWARM__V1__SUBNET__INIT;
    static Swarm__V1__Subnet *subnets[] = { &subnet };

    subnet.addr = IP(10, 9, 0, 0);
    subnet.len = 24;
    f->b.t.more_subnets = subnets;
    f->b.t.n_more_subnets = 1;
}

static int apply_on_first_node(struct fixture *f)
{
    Swarm__V1__NetworkTableDiff d = table_as_diff(&f->b.t);
    Swarm__V1__NetworkTableDiff *diffs[] = { &d };
    int r = kern_apply(lab_in(&f->lab, 0), diffs, 1, &f->err);

    lab_out(&f->lab);
    return r;
}

/* Repair the first node and update its problems, as the repair job of @net does. */
static int repair_first_node(struct fixture *f, struct net *net)
{
    int r;

    net->kern = lab_in(&f->lab, 0);
    r = kern_repair(net->kern, &f->err);
    net_problem_kernel(net, r < 0 ? &f->err : NULL);
    lab_out(&f->lab);
    return r;
}

static bool added_subnet_is_routed_to(struct fixture *f, const char *link)
{
    return lab_run(f->lab.nodes[0].ns, "ip route get 10.9.0.7 | grep -q 'dev %s '", link) == 0;
}

static void a_repair_routes_a_subnet_that_was_added_by_a_failed_update(void **state)
{
    struct fixture *f = *state;
    struct lab_node *node = &f->lab.nodes[0];
    struct net net = { 0 };

    mesh_network(f);
    /* The kernel refuses a second VXLAN device with the same VNI and port. */
    assert_int_equal(
        lab_run(node->ns, "ip link add other type vxlan id 77 dstport %d", node->k->data_port + 1),
        0);
    f->b.t.vni = 77;
    add_subnet(f);
    assert_true(apply_on_first_node(f) < 0);
    assert_true(repair_first_node(f, &net) < 0);
    assert_true(problem_is_set("network-setup", MESH));

    assert_int_equal(lab_run(node->ns, "ip link del other"), 0);
    assert_int_equal(repair_first_node(f, &net), 0);
    assert_false(problem_is_set("network-setup", MESH));
    assert_true(added_subnet_is_routed_to(f, KERN_LEG_NAME));
}

static void an_added_subnet_does_not_replace_a_route_of_the_host(void **state)
{
    struct fixture *f = *state;
    struct lab_node *node = &f->lab.nodes[0];

    mesh_network(f);
    assert_int_equal(lab_run(node->ns, "ip link add lan up type veth peer name lan-peer && "
                                       "ip link set lan-peer up && "
                                       "ip addr add 10.9.0.200/24 dev lan"),
                     0);
    add_subnet(f);
    apply(f);
    assert_true(added_subnet_is_routed_to(f, "lan"));

    /* A restarted swarmd finds its route in place. */
    lab_kern_stop(&f->lab, 0);
    lab_kern_start(&f->lab, 0);
    apply(f);
    assert_int_equal(kern_remove(lab_in(&f->lab, 0), MESH, &f->err), 0);
    lab_out(&f->lab);
    assert_true(added_subnet_is_routed_to(f, "lan"));
}

static void a_refused_ingress_interface_is_a_problem_until_it_is_repaired(void **state)
{
    struct fixture *f = *state;
    struct lab_node *node = &f->lab.nodes[0];
    char peer[NET_IFNAME_MAX];
    struct net net = { 0 };

    mesh_network(f);
    /* Another interface takes the name of the veth peer, and a new address needs a new pair. */
    name_of_net(peer, 'L', MESH);
    assert_int_equal(lab_run(node->ns, "ip link del " KERN_LEG_NAME), 0);
    assert_int_equal(lab_run(node->k->overlay, "ip link add %s type bridge", peer), 0);
    f->b.no[0].addr = IP(10, 0, 0, 9);
    assert_true(apply_on_first_node(f) < 0);
    assert_true(repair_first_node(f, &net) < 0);
    assert_true(problem_is_set("published-ports", 0));

    assert_int_equal(lab_run(node->k->overlay, "ip link del %s", peer), 0);
    assert_int_equal(repair_first_node(f, &net), 0);
    assert_false(problem_is_set("published-ports", 0));
}

/* ---------------------------------------------------------------------------------- egress */

static void a_container_without_network_gets_out_masqueraded(void **state)
{
    struct fixture *f = *state;
    const struct net_result *r = attach(f, 0, 0, 0, 0);
    uint32_t peer = 0;
    int l = lab_listen(f->lab.client, 0, 80);

    assert_int_equal(r->n_ifaces, 1);
    assert_string_equal(r->ifaces[0].name, "eth0");
    assert_int_equal(r->ifaces[0].addr, IP(172, 18, 0, 2));
    assert_true(lab_reaches(f->c[0], CLIENT, 80, l, &peer));
    assert_int_equal(peer, NODE1);
    close(l);
}

static void containers_on_the_bridge_cannot_talk_to_each_other(void **state)
{
    struct fixture *f = *state;
    int l;

    attach(f, 0, 0, 0, 0);
    attach(f, 1, 0, 0, 0);
    l = lab_listen(f->c[1], 0, 80);
    assert_true(lab_connect(f->c[0], IP(172, 18, 0, 3), 80) < 0);
    close(l);
}

static int publish(struct fixture *f, unsigned i, unsigned node, uint16_t published,
                   struct kern_cont **c)
{
    struct net_port p = { .proto = NET_TCP, .target = 80, .published = published };
    char id[8];
    struct net_attach a = { .container_id = id, .ports = &p, .n_ports = 1 };
    struct kern_spec s = { .a = &a };
    int r;

    snprintf(id, sizeof(id), "c%u", i);
    if (f->c[i] == 0)
        f->c[i] = lab_ns(&f->lab);
    s.ns = dup(f->c[i]);
    r = kern_attach(lab_in(&f->lab, node), &s, c, &f->err);
    lab_out(&f->lab);
    return r;
}

static void a_host_mode_port_shows_the_client_and_goes_with_its_container(void **state)
{
    struct fixture *f = *state;
    struct kern_cont *c = NULL;
    uint32_t peer = 0;
    int l;

    assert_int_equal(publish(f, 0, 0, 8000, &c), 0);
    assert_int_equal(c->result.ports[0].published, 8000);
    l = lab_listen(f->c[0], 0, 80);
    assert_true(lab_reaches(f->lab.client, NODE1, 8000, l, &peer));
    assert_int_equal(peer, CLIENT);
    assert_true(lab_reaches(f->lab.nodes[0].ns, IP(127, 0, 0, 1), 8000, l, NULL));
    assert_true(lab_reaches(f->lab.nodes[0].ns, NODE1, 8000, l, NULL));
    assert_true(lab_reaches(f->c[0], NODE1, 8000, l, NULL)); /* itself */
    assert_int_equal(lab_connect(f->lab.client, NODE2, 8000), -ECONNREFUSED);
    kern_detach(lab_in(&f->lab, 0), &(const char *){ "c0" }, 1);
    lab_out(&f->lab);
    assert_int_equal(lab_connect(f->lab.client, NODE1, 8000), -ECONNREFUSED);
    close(l);
}

static void a_taken_host_port_is_a_conflict_and_zero_chooses_one(void **state)
{
    struct fixture *f = *state;
    struct kern_cont *c = NULL;
    int l = lab_listen(f->lab.nodes[0].ns, 0, 8001);

    assert_int_equal(publish(f, 0, 0, 8000, &c), 0);
    assert_int_equal(publish(f, 1, 0, 8000, &c), SW_E_CONFLICT);
    assert_non_null(strstr(f->err.msg, "Bind for 0.0.0.0:8000 failed: port is already allocated"));
    assert_int_equal(publish(f, 1, 0, 8001, &c), SW_E_CONFLICT);
    assert_int_equal(publish(f, 1, 0, 0, &c), 0);
    assert_in_range(c->result.ports[0].published, 32768, 60999);
    close(l);
}

static void this_kernel_has_what_is_needed(void **state)
{
    struct sw_err err = { 0 };

    (void)state;
    if (net_probe(&err) < 0)
        fail_msg("%s", err.msg);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(this_kernel_has_what_is_needed),
        T(containers_of_two_nodes_talk_over_plain_vxlan),
        T(address_is_reusable_before_the_detached_links_are_deleted),
        T(restarted_container_replaces_its_detached_links),
        T(namespace_can_be_attached_to_other_networks_right_after_a_detach),
        T(kernel_without_ipv6_refuses_only_dual_stack_networks),
        T(unencrypted_dual_stack_network_needs_room_for_the_minimum_mtu),
        T(a_vip_reaches_every_backend_in_turn),
        T(interfaces_are_described_measured_and_counted),
        T(a_drained_backend_keeps_its_connections_and_gets_no_new_ones),
        T(a_connection_to_an_endpoint_that_is_gone_is_reset),
        T(a_published_port_answers_on_every_node_and_the_task_sees_the_client),
        T(the_node_itself_reaches_a_published_port_by_loopback_too),
        T(a_task_reaches_its_own_published_port_through_any_node),
        T(a_client_may_use_its_port_again_through_another_node),
        T(udp_is_published_with_the_client_address_kept),
        T(udp_client_of_a_previously_idle_node_moves_to_the_next_task),
        T(a_published_port_without_task_refuses),
        T(the_mesh_drains_when_a_backend_stops_serving),
        T(a_network_may_go_and_come_back),
        T(a_repair_routes_a_subnet_that_was_added_by_a_failed_update),
        T(an_added_subnet_does_not_replace_a_route_of_the_host),
        T(a_refused_ingress_interface_is_a_problem_until_it_is_repaired),
        T(what_is_not_published_stays_out_of_reach),
        T(a_container_without_network_gets_out_masqueraded),
        T(containers_on_the_bridge_cannot_talk_to_each_other),
        T(a_host_mode_port_shows_the_client_and_goes_with_its_container),
        T(a_taken_host_port_is_a_conflict_and_zero_chooses_one),
    };

    sw_log_init("test_kern", SW_LOG_WARN);
    if (!lab_possible()) {
        print_message("skipped: needs root and network namespaces\n");
        return 0;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
