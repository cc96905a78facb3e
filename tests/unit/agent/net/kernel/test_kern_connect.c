/* SPDX-License-Identifier: Apache-2.0
 * test_kern_connect.c - connecting running containers to local networks and disconnecting them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/net/kernel/kern_priv.h"
#include "common/base/macro.h"
#include "common/log/log.h"
#include "tests/unit/agent/net/kern_lab.h"

#define LAN 11
#define OFF 12 /* "office" */

struct request {
    struct net_attachment at[3];
    struct net_port port;
    struct net_attach a;
};

/* Apply a local network in the form that net_local_plan() produces. */
static void make_network(struct fixture *f, uint64_t key, const char *name, const char *link,
                         uint32_t subnet)
{
    Swarm__V1__LocalNetwork local = SWARM__V1__LOCAL_NETWORK__INIT;

    build_start(&f->b, key, subnet, 24);
    f->b.t.name = (char *)(uintptr_t)name;
    f->b.t.id = (char *)(uintptr_t)name;
    local.driver = (char *)(uintptr_t) "bridge";
    local.link = (char *)(uintptr_t)link;
    f->b.t.local = &local;
    apply(f);
}

/* The request for container "c0" on the network "lan", publishing 8080:80. */
static void request(struct request *w)
{
    memset(w, 0, sizeof(*w));
    w->at[0] = (struct net_attachment){ .network = LAN, .addr = IP(172, 30, 0, 5) };
    w->port = (struct net_port){ .proto = NET_TCP, .target = 80, .published = 8080 };
    w->a = (struct net_attach){ .container_id = "c0",
                                .attachments = w->at,
                                .n_attachments = 1,
                                .ports = &w->port,
                                .n_ports = 1 };
}

static struct kern_cont *begin_publishing(struct fixture *f, struct request *w,
                                          enum net_proto proto)
{
    struct kern_spec s = { .a = &w->a };
    struct kern_cont *c = NULL;

    make_network(f, LAN, "lan", "lan0", IP(172, 30, 0, 0));
    make_network(f, OFF, "office", "off0", IP(172, 30, 1, 0));
    request(w);
    w->port.proto = proto;
    f->c[0] = lab_ns(&f->lab);
    s.ns = dup(f->c[0]);
    if (kern_attach(lab_in(&f->lab, 0), &s, &c, &f->err) < 0)
        fail_msg("%s", f->err.msg);
    lab_out(&f->lab);
    return c;
}

static struct kern_cont *begin(struct fixture *f, struct request *w)
{
    return begin_publishing(f, w, NET_TCP);
}

static int change(struct fixture *f, const struct request *w)
{
    struct kern_cont *c = NULL;
    int r = kern_change(lab_in(&f->lab, 0), &w->a, &c, &f->err);

    lab_out(&f->lab);
    return r;
}

/* "docker network connect bridge c0" while the container already has an interface named eth1. */
static void failed_connect_leaves_the_container_unchanged(void **state)
{
    struct fixture *f = *state;
    struct request w;
    const struct kern_cont *c = begin(f, &w);
    int l = lab_listen(f->c[0], 0, 80);

    assert_true(lab_reaches(f->lab.client, NODE1, 8080, l, NULL));
    assert_int_equal(lab_run(f->c[0], "ip link add eth1 type veth peer name other"), 0);
    w.a.bridge = true;
    w.a.egress = NET_EGRESS_ALWAYS;
    assert_true(change(f, &w) < 0);
    assert_int_equal(kern_cont_addr(c), IP(172, 30, 0, 5));
    assert_int_equal(c->result.n_ifaces, 1);
    assert_true(lab_reaches(f->lab.client, NODE1, 8080, l, NULL));
    assert_int_equal(lab_run(f->c[0], "ip link del eth1"), 0);
    assert_int_equal(change(f, &w), 0);
    assert_int_equal(c->result.n_ifaces, 2);
    assert_int_not_equal(kern_cont_addr(c), IP(172, 30, 0, 5)); /* "bridge" comes before "lan" */
    assert_true(lab_reaches(f->lab.client, NODE1, 8080, l, NULL));
    close(l);
}

static void address_in_use_is_refused_and_leaves_no_link(void **state)
{
    struct net_attachment at = { .network = OFF, .addr = IP(172, 30, 1, 9) };
    const struct net_attach other = { .container_id = "c1",
                                      .attachments = &at,
                                      .n_attachments = 1 };
    struct kern_spec s = { .a = &other };
    struct fixture *f = *state;
    struct kern_cont *c1 = NULL;
    struct request w;
    const struct kern_cont *c = begin(f, &w);

    f->c[1] = lab_ns(&f->lab);
    s.ns = dup(f->c[1]);
    assert_int_equal(kern_attach(lab_in(&f->lab, 0), &s, &c1, &f->err), 0);
    lab_out(&f->lab);
    w.at[1] = at;
    w.a.n_attachments = 2;
    assert_int_equal(change(f, &w), SW_E_FORBIDDEN);
    assert_non_null(strstr(f->err.msg, "Address already in use"));
    assert_int_equal(c->n_ports, 1);
    assert_int_not_equal(lab_run(f->c[0], "ip link show eth1 >/dev/null 2>&1"), 0);
    w.at[1].addr = 0;
    assert_int_equal(change(f, &w), 0);
    assert_int_equal(c->n_ports, 2);
    assert_int_equal(lab_run(f->c[0], "ping -qc1 -W2 172.30.1.9 >/dev/null"), 0);
    w.at[0] = w.at[1]; /* disconnect from the first network */
    w.a.n_attachments = 1;
    assert_int_equal(change(f, &w), 0);
    assert_int_not_equal(lab_run(f->c[0], "ip link show eth0 >/dev/null 2>&1"), 0);
    assert_int_equal(lab_run(f->c[0], "ping -qc1 -W2 172.30.1.9 >/dev/null"), 0);
}

/* Attach "c0" to an overlay network only. Its egress link is eth1. */
static void begin_on_overlay(struct fixture *f, struct request *w)
{
    begin(f, w);
    build_start(&f->b, NET, IP(10, 0, 1, 0), 24);
    build_node(&f->b, 1, "198.51.100.1", 0);
    build_node(&f->b, 2, "198.51.100.2", 0);
    apply(f);
    w->at[0] = (struct net_attachment){ .network = NET, .addr = IP(10, 0, 1, 5) };
    assert_int_equal(change(f, w), 0);
    assert_int_equal(lab_run(f->c[0], "ip route show default | grep -q eth1"), 0);
}

static void refused_address_does_not_touch_the_egress_link(void **state)
{
    struct fixture *f = *state;
    struct request w;

    begin_on_overlay(f, &w);
    assert_int_equal(lab_run(f->c[0], "ip link set eth1 alias original"), 0);
    w.at[1] = (struct net_attachment){ .network = LAN, .addr = IP(172, 30, 0, 1) }; /* gateway */
    w.a.n_attachments = 2;
    assert_int_equal(change(f, &w), SW_E_FORBIDDEN);
    assert_int_equal(lab_run(f->c[0], "ip route show default | grep -q eth1"), 0);
    assert_int_equal(lab_run(f->c[0], "ip link show eth1 | grep -q original"), 0);
}

static void failure_to_create_a_link_restores_the_egress_link(void **state)
{
    struct fixture *f = *state;
    struct request w;
    int l;

    begin_on_overlay(f, &w);
    l = lab_listen(f->c[0], 0, 80);
    assert_true(lab_reaches(f->lab.client, NODE1, 8080, l, NULL));
    assert_int_equal(lab_run(f->c[0], "ip link add eth2 type veth peer name other"), 0);
    w.at[1] = (struct net_attachment){ .network = LAN };
    w.at[2] = (struct net_attachment){ .network = OFF };
    w.a.n_attachments = 3;
    assert_true(change(f, &w) < 0);
    assert_int_equal(lab_run(f->c[0], "ip route show default | grep -q eth1"), 0);
    assert_true(lab_reaches(f->lab.client, NODE1, 8080, l, NULL));
    close(l);
}

static void udp_client_follows_a_change_of_gateway(void **state)
{
    struct fixture *f = *state;
    struct request w;
    const struct kern_cont *c = begin_publishing(f, &w, NET_UDP);
    int client = lab_udp(f->lab.client, 0, 4000);
    int server = lab_udp(f->c[0], 0, 80);

    assert_true(lab_udp_echo(client, NODE1, 8080, server, CLIENT));
    w.at[0] = (struct net_attachment){ .network = OFF }; /* the old address is removed */
    assert_int_equal(change(f, &w), 0);
    assert_true(lab_udp_echo(client, NODE1, 8080, server, CLIENT));
    close(server);
    w.at[1] = (struct net_attachment){ .network = LAN }; /* the old address stays */
    w.a.n_attachments = 2;
    assert_int_equal(change(f, &w), 0);
    server = lab_udp(f->c[0], kern_cont_addr(c), 80);
    assert_true(lab_udp_echo(client, NODE1, 8080, server, CLIENT));
    close(server);
    close(client);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(failed_connect_leaves_the_container_unchanged),
        T(address_in_use_is_refused_and_leaves_no_link),
        T(refused_address_does_not_touch_the_egress_link),
        T(failure_to_create_a_link_restores_the_egress_link),
        T(udp_client_follows_a_change_of_gateway),
    };

    sw_log_init("test_kern_connect", SW_LOG_ERROR);
    if (!lab_possible()) {
        print_message("skipped: needs root and network namespaces\n");
        return 0;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
