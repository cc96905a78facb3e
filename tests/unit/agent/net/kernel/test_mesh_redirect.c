/* SPDX-License-Identifier: Apache-2.0
 * test_mesh_redirect.c - which frames of the routing mesh bypass the bridge. */
#include <arpa/inet.h>
#include <linux/if_packet.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/net/kernel/kern_priv.h"
#include "agent/net/netlink/ns.h"
#include "common/log/log.h"
#include "tests/unit/agent/net/kern_lab.h"

/* All three are on node 2. */
#define GATEWAY  IP(10, 0, 0, 3)
#define TASK     IP(10, 0, 0, 6)
#define NEIGHBOR IP(10, 0, 0, 7)

static struct kern *node2(const struct fixture *f)
{
    return f->lab.nodes[1].k;
}

/* Every frame that reaches a bridge of node 2 passes @rule first. */
static void add_bridge_rule(struct fixture *f, const char *rule)
{
    assert_int_equal(
        lab_run(node2(f)->overlay,
                "nft 'add table bridge test; add chain bridge test first { type filter "
                "hook prerouting priority -500; }; add rule bridge test first %s'",
                rule),
        0);
}

static void assert_served_by(struct fixture *f, unsigned container)
{
    SW_CLEANUP(sw_close_ptr) int listener = lab_listen(f->c[container], 0, 80);
    uint32_t peer = 0;

    assert_true(lab_reaches(f->lab.client, NODE2, 8080, listener, &peer));
    assert_int_equal(peer, CLIENT);
}

static void detach_task(struct fixture *f)
{
    kern_detach(lab_in(&f->lab, 1), &(const char *){ "c1" }, 1);
    lab_out(&f->lab);
}

static void connection_bypasses_the_bridge_is_counted_and_survives_a_restart(void **state)
{
    struct fixture *f = *state;
    struct net_attachment at = { .network = MESH, .addr = TASK };
    struct net_attach a = { .container_id = "c1", .attachments = &at, .n_attachments = 1 };
    struct kern_spec spec = { .a = &a, .adopt = true };
    struct net_counters counters;
    struct kern_cont *c;
    int listener, client, server;

    mesh_network(f);
    add_bridge_rule(f, "meta protocol ip drop");
    listener = lab_listen(f->c[1], 0, 80);
    client = lab_connect(f->lab.client, NODE2, 8080);
    server = lab_accept(listener, NULL);
    for (int i = 0; i < 100; i++)
        assert_true(lab_echo(client, server));
    assert_int_equal(kern_counters(node2(f), "c1", &counters, 1), 1);
    assert_true(counters.rx_packets >= 100 && counters.tx_packets >= 100);

    lab_kern_stop(&f->lab, 1);
    assert_true(lab_echo(client, server));
    lab_kern_start(&f->lab, 1);
    apply(f);
    spec.ns = dup(f->c[1]);
    assert_int_equal(kern_attach(lab_in(&f->lab, 1), &spec, &c, &f->err), 0);
    lab_out(&f->lab);
    assert_true(lab_echo(client, server));
    close(client);
    close(server);
    close(listener);
}

struct frame {
    uint32_t to_mac, from_mac, from_ip;
    bool vlan;
    bool other_prefix; /* of the source MAC */
};

static void send_from_task(struct fixture *f, struct frame what)
{
    const struct sockaddr_ll to = { .sll_family = AF_PACKET,
                                    .sll_ifindex = kern_cont_find(node2(f), "c1")->ports[0].inner };
    uint8_t frame[64] = { [12] = 0x81 };
    uint8_t *ip = frame + (what.vlan ? 18 : 14);
    int fd;

    link_mac_of(what.to_mac, frame);
    link_mac_of(what.from_mac, frame + 6);
    frame[7] += what.other_prefix;
    ip[-2] = 0x08;
    ip[0] = 0x45;
    memcpy(ip + 12, sw_ip4(what.from_ip).b, 4);
    assert_int_equal(ns_enter(f->c[1], &f->err), 0);
    fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);
    lab_out(&f->lab);
    assert_int_equal(sendto(fd, frame, sizeof(frame), 0, (const struct sockaddr *)&to, sizeof(to)),
                     sizeof(frame));
    close(fd);
}

static void wait_for_count(int ns, const char *table, size_t packets)
{
    assert_int_equal(
        lab_run(ns,
                "for i in $(seq 200); do nft list table %s | grep -q 'packets %zu ' && "
                "exit; sleep 0.05; done; exit 1",
                table, packets),
        0);
}

static void only_a_tasks_own_packets_for_the_gateway_are_redirected(void **state)
{
    static const struct frame bridged[] = {
        { .to_mac = GATEWAY, .from_mac = TASK, .from_ip = NEIGHBOR },
        { .to_mac = GATEWAY, .from_mac = NEIGHBOR, .from_ip = TASK },
        { .to_mac = GATEWAY, .from_mac = NEIGHBOR, .from_ip = NEIGHBOR },
        { .to_mac = GATEWAY, .from_mac = TASK, .from_ip = TASK, .vlan = true },
        { .to_mac = GATEWAY, .from_mac = TASK, .from_ip = TASK, .other_prefix = true },
        { .to_mac = NEIGHBOR, .from_mac = TASK, .from_ip = TASK },
        { .to_mac = NEIGHBOR, .from_mac = GATEWAY, .from_ip = GATEWAY },
    };
    struct fixture *f = *state;
    int node = f->lab.nodes[1].ns;

    mesh_network(f);
    attach(f, 2, 1, 0, NEIGHBOR);
    add_bridge_rule(f, "meta protocol ip @nh,64,8 0 counter drop"); /* only these have TTL 0 */
    for (size_t i = 0; i < SW_ARRAY_LEN(bridged); i++)
        send_from_task(f, bridged[i]);
    wait_for_count(node2(f)->overlay, "bridge test", SW_ARRAY_LEN(bridged));

    /* The packet type shows that the redirected packet has passed the fail-closed filter. */
    assert_int_equal(lab_run(node, "nft 'add table netdev test; add chain netdev test first { type "
                                   "filter hook ingress device swgw priority 0; }; add rule netdev "
                                   "test first ip saddr 10.0.0.6 meta pkttype broadcast counter'"),
                     0);
    send_from_task(f, (struct frame){ .to_mac = GATEWAY, .from_mac = TASK, .from_ip = TASK });
    wait_for_count(node, "netdev test", 1);
}

static void address_of_a_running_task_is_reused_on_another_node(void **state)
{
    struct fixture *f = *state;

    mesh_network(f);
    f->b.t.n_endpoints = 0;
    build_endpoint(&f->b, SERVICE, 1, TASK);
    apply(f);
    attach(f, 0, 0, 0, TASK);
    assert_served_by(f, 0);
}

static void address_of_a_running_task_is_reused_on_the_same_node(void **state)
{
    struct fixture *f = *state;

    mesh_network(f);
    add_bridge_rule(f, "meta protocol ip drop");
    attach(f, 2, 1, 0, TASK);
    detach_task(f);
    assert_served_by(f, 2);
}

static void task_is_replaced_by_a_version_that_does_not_know_the_filters(void **state)
{
    struct fixture *f = *state;

    mesh_network(f);
    mesh_redirect_free(sw_steal(node2(f)->mesh->redirect));
    detach_task(f);
    kern_delete_links(node2(f));
    attach(f, 2, 1, 0, TASK);
    assert_served_by(f, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(connection_bypasses_the_bridge_is_counted_and_survives_a_restart),
        T(only_a_tasks_own_packets_for_the_gateway_are_redirected),
        T(address_of_a_running_task_is_reused_on_another_node),
        T(address_of_a_running_task_is_reused_on_the_same_node),
        T(task_is_replaced_by_a_version_that_does_not_know_the_filters),
    };

    sw_log_init("test_mesh_redirect", SW_LOG_WARN);
    if (!lab_possible()) {
        print_message("skipped: needs root and network namespaces\n");
        return 0;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
