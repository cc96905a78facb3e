/* SPDX-License-Identifier: Apache-2.0
 * test_balancing.c - VIPs and the routing mesh in real namespaces, over IPv4 and IPv6. */
#include <errno.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/net/kernel/kern_priv.h"
#include "agent/net/netlink/ns.h"
#include "common/log/log.h"
#include "tests/unit/agent/net/kern_lab.h"

#define WAIT_MS 2000

#define CALLER IP(10, 0, 1, 5) /* container 0, on node 1 */
#define NEAR   IP(10, 0, 1, 6) /* container 1, on node 1 */
#define FAR    IP(10, 0, 1, 7) /* container 2, on node 2 */

/* NEAR and FAR are the backends of VIP. */
static void vip_table(struct fixture *f, bool ip6)
{
    static char subnet6[] = "fd00:1::/64";

    build_start(&f->b, NET, IP(10, 0, 1, 0), 24);
    if (ip6)
        f->b.t.subnet6 = subnet6;
    build_node(&f->b, 1, "198.51.100.1", 0);
    build_node(&f->b, 2, "198.51.100.2", 0);
    build_service(&f->b, SERVICE, VIP);
    build_endpoint(&f->b, 0, 1, CALLER);
    build_endpoint(&f->b, SERVICE, 1, NEAR);
    build_endpoint(&f->b, SERVICE, 2, FAR);
}

static void vip_network(struct fixture *f, bool ip6)
{
    vip_table(f, ip6);
    apply(f);
    attach(f, 0, 0, CALLER, 0);
    attach(f, 1, 0, NEAR, 0);
    attach(f, 2, 1, FAR, 0);
}

static void serve_only(struct fixture *f, uint32_t addr)
{
    for (size_t i = 0; i < f->b.t.n_endpoints; i++)
        f->b.ep[i].serving = f->b.ep[i].addr == addr;
    apply(f);
}

/* ---- sockets of both families ---------------------------------------------------------------- */

static struct sockaddr_in6 at(const char *addr, uint16_t port)
{
    struct sockaddr_in6 sa = { .sin6_family = AF_INET6, .sin6_port = htons(port) };
    struct sw_ip ip;

    assert_true(sw_ip_parse(addr, &ip) && ip.len == 16);
    memcpy(&sa.sin6_addr, ip.b, 16);
    return sa;
}

/* A blocking IPv6 socket with timeouts, bound to @port unless that is 0. */
static int socket6(struct fixture *f, int ns, int type, uint16_t port)
{
    const struct timeval timeout = { .tv_sec = WAIT_MS / 1000 };
    struct sockaddr_in6 any = at("::", port);
    int fd;

    assert_int_equal(ns_enter(ns, &f->err), 0);
    fd = socket(AF_INET6, type | SOCK_CLOEXEC, 0);
    lab_out(&f->lab);
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int));
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));
    assert_true(port == 0 || bind(fd, (struct sockaddr *)&any, sizeof(any)) == 0);
    return fd;
}

static int listen6(struct fixture *f, int ns)
{
    int fd = socket6(f, ns, SOCK_STREAM, 80);

    assert_int_equal(listen(fd, 8), 0);
    return fd;
}

static int connect6(int fd, const char *addr, uint16_t port)
{
    struct sockaddr_in6 to = at(addr, port);

    return connect(fd, (struct sockaddr *)&to, sizeof(to)) == 0 ? 0 : -errno;
}

static void assert_peer(const struct sockaddr_in6 *from, const char *peer)
{
    struct sw_ip ip = { .len = 16 };

    memcpy(ip.b, &from->sin6_addr, 16);
    assert_string_equal(sw_ip_text(ip).s, peer);
}

static void assert_tcp(struct fixture *f, int ns, const char *addr, uint16_t port, int listener,
                       const char *peer)
{
    SW_CLEANUP(sw_close_ptr) int a = socket6(f, ns, SOCK_STREAM, 0);
    SW_CLEANUP(sw_close_ptr) int b = -1;
    struct sockaddr_in6 from;

    assert_int_equal(connect6(a, addr, port), 0);
    b = accept(listener, (struct sockaddr *)&from, &(socklen_t){ sizeof(from) });
    assert_true(b >= 0 && lab_echo(a, b));
    assert_peer(&from, peer);
}

/* A request and a reply of @len bytes. */
static void assert_udp(struct fixture *f, int ns, const char *addr, uint16_t port, int server,
                       size_t len)
{
    SW_CLEANUP(sw_close_ptr) int a = socket6(f, ns, SOCK_DGRAM, 0);
    struct sockaddr_in6 from;
    socklen_t size = sizeof(from);
    char data[8192] = { 0 };

    assert_int_equal(connect6(a, addr, port), 0);
    assert_int_equal(send(a, data, len, 0), len);
    assert_int_equal(recvfrom(server, data, sizeof(data), 0, (struct sockaddr *)&from, &size), len);
    assert_int_equal(sendto(server, data, len, 0, (struct sockaddr *)&from, size), len);
    assert_int_equal(recv(a, data, sizeof(data), 0), len);
}

static void assert_refused(struct fixture *f, int ns, const char *addr, uint16_t port)
{
    SW_CLEANUP(sw_close_ptr) int tcp = socket6(f, ns, SOCK_STREAM, 0);
    SW_CLEANUP(sw_close_ptr) int udp = socket6(f, ns, SOCK_DGRAM, 0);
    char c;

    assert_int_equal(connect6(tcp, addr, port), -ECONNREFUSED);
    assert_int_equal(connect6(udp, addr, port), 0);
    assert_int_equal(send(udp, "x", 1, 0), 1);
    assert_true(recv(udp, &c, 1, 0) < 0 && errno == ECONNREFUSED);
}

static int connect_started(struct fixture *f, int ns, const char *addr, uint16_t port)
{
    int fd = socket6(f, ns, SOCK_STREAM | SOCK_NONBLOCK, 0);

    assert_int_equal(connect6(fd, addr, port), -EINPROGRESS);
    return fd;
}

/* Return: a socket whose SYN has got no answer. */
static int connect_waiting(struct fixture *f, int ns, const char *addr, uint16_t port)
{
    int fd = connect_started(f, ns, addr, port);

    assert_int_equal(poll(&(struct pollfd){ .fd = fd, .events = POLLOUT }, 1, 50), 0);
    return fd;
}

/* Closes @fd. */
static void assert_connect_ends_with(int fd, int expected)
{
    int error;

    assert_int_equal(poll(&(struct pollfd){ .fd = fd, .events = POLLOUT }, 1, 20000), 1);
    assert_int_equal(getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){ sizeof(error) }),
                     0);
    assert_int_equal(error, expected);
    close(fd);
}

/* ---- VIPs ------------------------------------------------------------------------------------ */

static void backend_sees_the_client_and_a_task_reaches_itself(void **state)
{
    static const char *const vips[] = { "::ffff:10.0.1.2", "fd00:1::a00:102" };
    static const char *const callers[] = { "::ffff:10.0.1.5", "fd00:1::a00:105" };
    struct fixture *f = *state;

    vip_network(f, true);
    for (unsigned backend = 1; backend <= 2; backend++) {
        SW_CLEANUP(sw_close_ptr) int tcp = listen6(f, f->c[backend]);
        SW_CLEANUP(sw_close_ptr) int udp = socket6(f, f->c[backend], SOCK_DGRAM, 53);

        serve_only(f, backend == 1 ? NEAR : FAR);
        for (size_t i = 0; i < 2; i++) {
            assert_tcp(f, f->c[0], vips[i], 80, tcp, callers[i]);
            assert_tcp(f, f->c[backend], vips[i], 80, tcp, vips[i]);
            assert_udp(f, f->c[0], vips[i], 53, udp, 5000); /* in fragments */
        }
    }
    serve_only(f, 0);
    for (size_t i = 0; i < 2; i++)
        assert_refused(f, f->c[0], vips[i], 80);
}

static void connection_to_a_vip_waits_for_the_replacement(void **state)
{
    struct fixture *f = *state;
    SW_CLEANUP(sw_close_ptr) int listener = -1;
    int v4, v6;

    vip_network(f, true);
    listener = listen6(f, f->c[2]);
    f->b.sv[0].replacing = true;
    serve_only(f, 0);
    v4 = connect_waiting(f, f->c[0], "::ffff:10.0.1.2", 80);
    v6 = connect_waiting(f, f->c[0], "fd00:1::a00:102", 80);
    serve_only(f, FAR);
    assert_connect_ends_with(v4, 0);
    assert_connect_ends_with(v6, 0);

    serve_only(f, 0);
    f->b.sv[0].replacing = false;
    apply(f);
    assert_refused(f, f->c[0], "::ffff:10.0.1.2", 80);
}

/* The backend would see both connections with the same addresses and ports. */
static void direct_connection_may_use_the_port_of_a_vip_connection(void **state)
{
    struct fixture *f = *state;
    int a[2], b[2];
    int l;

    vip_network(f, false);
    serve_only(f, FAR);
    l = listen6(f, f->c[2]);
    for (size_t i = 0; i < 2; i++) {
        a[i] = socket6(f, f->c[0], SOCK_STREAM, 40000);
        assert_int_equal(connect6(a[i], i == 0 ? "::ffff:10.0.1.2" : "::ffff:10.0.1.7", 80), 0);
        b[i] = accept(l, NULL, NULL);
    }
    for (size_t i = 0; i < 2; i++) {
        assert_true(lab_echo(a[i], b[i]));
        close(a[i]);
        close(b[i]);
    }
    close(l);
}

static void traffic_without_a_vip_is_only_bridged(void **state)
{
    struct fixture *f = *state;
    int l;

    vip_network(f, false);
    l = lab_listen(f->c[2], 0, 80);
    assert_true(lab_reaches(f->c[0], FAR, 80, l, NULL));
    for (unsigned i = 0; i < LAB_NODES; i++)
        assert_int_equal(lab_run(f->lab.nodes[i].k->overlay,
                                 "grep -qx 0 /proc/sys/net/netfilter/nf_conntrack_count"),
                         0);
    assert_int_equal(lab_nft_lines(f->c[0], "table"), 0);
    close(l);
}

/* On node 1. The container "own-mac" requests a MAC. */
static void attach_to(struct fixture *f, const char *id, int ns, uint64_t net, uint32_t addr,
                      bool adopt)
{
    struct net_attachment at = { .network = net, .addr = addr };
    struct net_attach a = { .container_id = id, .attachments = &at, .n_attachments = 1 };
    struct kern_spec s = { .a = &a, .ns = dup(ns), .adopt = adopt };
    struct kern_cont *c;

    if (strcmp(id, "own-mac") == 0)
        memcpy(at.mac, "\x02\x11\x22\x33\x44\x55", sizeof(at.mac));
    if (kern_attach(lab_in(&f->lab, 0), &s, &c, &f->err) < 0)
        fail_msg("%s", f->err.msg);
    lab_out(&f->lab);
}

static void networks_with_the_same_subnet_stay_apart(void **state)
{
    struct fixture *f = *state;
    int clients[2], l[2], a[2], b[2];

    vip_network(f, false);
    serve_only(f, FAR);
    f->b.t.key = f->b.t.vni = NET + 1;
    serve_only(f, NEAR);
    clients[0] = f->c[0];
    attach_to(f, "own-mac", clients[1] = lab_ns(&f->lab), NET + 1, CALLER, false);
    attach_to(f, "server", f->c[3] = lab_ns(&f->lab), NET + 1, NEAR, false);
    kern_net_find(f->lab.nodes[0].k, NET + 1)->dirty = true; /* all entries are written again */
    apply(f);
    for (size_t i = 0; i < 2; i++) {
        l[i] = listen6(f, f->c[2 + i]);
        a[i] = socket6(f, clients[i], SOCK_STREAM, 40000);
        assert_int_equal(connect6(a[i], "::ffff:10.0.1.2", 80), 0);
        b[i] = accept(l[i], NULL, NULL);
    }
    for (size_t i = 0; i < 2; i++) {
        assert_true(lab_echo(a[i], b[i]));
        close(a[i]);
        close(b[i]);
        close(l[i]);
    }
    kern_detach(lab_in(&f->lab, 0), (const char *[]){ "own-mac", "server" }, 2);
    assert_int_equal(kern_remove(f->lab.nodes[0].k, NET + 1, &f->err), 0);
    lab_out(&f->lab);
    assert_int_equal(lab_nft_lines(f->lab.nodes[0].k->overlay, "10.0.1.2 :"), 1);
    assert_int_equal(lab_run(f->lab.nodes[0].k->overlay, "test $(ip rule | grep -c fwmark) = 1"),
                     0);
    close(clients[1]);
}

/* The interface "other" stands for the bridge of a local network. Its packets have the mark of the
 * overlay network, as they may when the map "senders" is full. */
static void packet_from_an_interface_without_vips_is_not_routed(void **state)
{
    struct fixture *f = *state;
    struct pollfd server = { .events = POLLIN };
    struct kern *k = f->lab.nodes[0].k;
    int client;

    vip_network(f, false);
    f->c[3] = lab_ns(&f->lab);
    assert_int_equal(lab_run(k->overlay,
                             "ip link add other up address 02:00:00:00:00:01 type veth "
                             "peer name eth0 netns /proc/%d/fd/%d && cd /proc/sys/net/ipv4/conf && "
                             "echo 1 >other/forwarding && echo 0 >other/rp_filter",
                             getpid(), f->c[3]),
                     0);
    assert_int_equal(lab_run(k->overlay,
                             "nft 'add table ip test; add chain ip test pre { type filter hook "
                             "prerouting priority -500; }; add rule ip test pre meta mark set %d'",
                             kern_net_find(k, NET)->bridge),
                     0);
    assert_int_equal(lab_run(f->c[3], "ip addr add 10.0.1.99/24 dev eth0 && ip link set eth0 up && "
                                      "ip neigh add 10.0.1.6 lladdr 02:00:00:00:00:01 dev eth0"),
                     0);
    server.fd = socket6(f, f->c[1], SOCK_DGRAM, 53);
    client = socket6(f, f->c[3], SOCK_DGRAM, 0);
    assert_int_equal(connect6(client, "::ffff:10.0.1.6", 53), 0);
    assert_int_equal(send(client, "x", 1, 0), 1);
    assert_int_equal(poll(&server, 1, 200), 0);
    /* The control: nothing else stops the packet. */
    assert_int_equal(lab_run(k->overlay, "nft 'chain ip swarm_vips classify { policy accept; }'"),
                     0);
    assert_int_equal(send(client, "x", 1, 0), 1);
    assert_int_equal(poll(&server, 1, WAIT_MS), 1);
    close(client);
    close(server.fd);
}

static void send_from(struct fixture *f, const char *source, const char *to)
{
    SW_CLEANUP(sw_close_ptr) int fd = socket6(f, f->c[0], SOCK_DGRAM, 0);
    struct sockaddr_in6 from = at(source, 0);

    assert_int_equal(bind(fd, (struct sockaddr *)&from, sizeof(from)), 0);
    assert_int_equal(connect6(fd, to, 53), 0);
    assert_int_equal(send(fd, "x", 1, 0), 1);
}

static void assert_next_datagram_is_from(int server, const char *source)
{
    struct sockaddr_in6 from;
    char c;

    assert_int_equal(
        recvfrom(server, &c, 1, 0, (struct sockaddr *)&from, &(socklen_t){ sizeof(from) }), 1);
    assert_peer(&from, source);
}

static void router_reaches_a_vip_only_from_its_own_address(void **state)
{
    static const struct {
        const char *own, *other, *vip, *backend;
    } families[] = {
        { "::ffff:10.0.1.5", "::ffff:10.0.1.99", "::ffff:10.0.1.2", "::ffff:10.0.1.6" },
        { "fd00:1::a00:105", "fd00:1::99", "fd00:1::a00:102", "fd00:1::a00:106" },
    };
    struct fixture *f = *state;
    SW_CLEANUP(sw_close_ptr) int server = -1;

    vip_network(f, true);
    serve_only(f, NEAR);
    assert_int_equal(kern_let_route(lab_in(&f->lab, 0), "c0", &f->err), 0);
    lab_out(&f->lab);
    assert_int_equal(lab_run(f->c[0], "ip addr add 10.0.1.99/24 dev eth0 && "
                                      "ip addr add fd00:1::99/64 dev eth0 nodad"),
                     0);
    server = socket6(f, f->c[1], SOCK_DGRAM, 53);
    for (size_t i = 0; i < SW_ARRAY_LEN(families); i++) {
        send_from(f, families[i].other, families[i].vip);
        send_from(f, families[i].own, families[i].vip);
        assert_next_datagram_is_from(server, families[i].own);
        send_from(f, families[i].other, families[i].backend);
        assert_next_datagram_is_from(server, families[i].other);
    }
    assert_int_equal(lab_nft_lines(f->lab.nodes[0].k->overlay, "10.0.1.99"), 0);
    assert_int_equal(lab_nft_lines(f->lab.nodes[0].k->overlay, "fd00:1::99"), 0);
}

/* Start node 1 again, and adopt container 0 on network @net. */
static void restart(struct fixture *f, uint64_t net, uint32_t addr)
{
    lab_kern_stop(&f->lab, 0);
    lab_kern_start(&f->lab, 0);
    kern_hold(f->lab.nodes[0].k);
    apply(f);
    attach_to(f, "c0", f->c[0], net, addr, true);
    if (kern_release(lab_in(&f->lab, 0), &f->err) < 0)
        fail_msg("%s", f->err.msg);
    lab_out(&f->lab);
}

static void connections_survive_a_restart(void **state)
{
    struct fixture *f = *state;
    int fds[NETD_DNS_FDS];
    int a, b, l;

    vip_network(f, false);
    serve_only(f, FAR);
    assert_int_equal(kern_resolver(lab_in(&f->lab, 0), "c0", fds, &f->err), 0);
    lab_out(&f->lab);
    l = lab_listen(f->c[2], 0, 80);
    a = lab_connect(f->c[0], VIP, 80);
    b = lab_accept(l, NULL);
    restart(f, NET, CALLER);
    assert_true(lab_echo(b, a));
    close(a);
    close(b);
    assert_true(lab_reaches(f->c[0], VIP, 80, l, NULL));
    for (size_t i = 0; i < NETD_DNS_FDS; i++)
        close(fds[i]);
    close(l);
}

static void sweep_removes_the_rules_of_a_network_that_was_removed_while_stopped(void **state)
{
    struct fixture *f = *state;
    struct kern *k;

    vip_table(f, true);
    f->b.t.key = 1000; /* two digits in the names of its links */
    apply(f);
    k = lab_in(&f->lab, 0);
    assert_true(refuse_can_probe(k, kern_net_find(k, 1000)));
    lab_out(&f->lab);
    assert_int_equal(lab_run(k->overlay, "test $( (ip rule; ip -6 rule) | grep -c fwmark) = 2"), 0);
    lab_kern_stop(&f->lab, 0);
    lab_kern_start(&f->lab, 0);
    k = lab_in(&f->lab, 0);
    assert_int_equal(kern_sweep(k, true, &f->err), 0);
    lab_out(&f->lab);
    assert_int_equal(lab_run(k->overlay, "! (ip rule; ip -6 rule) | grep fwmark"), 0);
    assert_int_equal(lab_nft_lines(k->overlay, "swarm_refuse_"), 0);
}

static void removed_service_keeps_its_connections_until_its_tasks_end(void **state)
{
    Swarm__V1__NetworkTableDiff d = SWARM__V1__NETWORK_TABLE_DIFF__INIT;
    Swarm__V1__NetworkTableDiff *diffs[] = { &d };
    struct fixture *f = *state;
    char *tasks[] = { f->b.task_ids[1], f->b.task_ids[2] };
    int overlay, l, a, b;

    vip_network(f, false);
    serve_only(f, FAR);
    overlay = f->lab.nodes[0].k->overlay;
    l = lab_listen(f->c[2], 0, 80);
    a = lab_connect(f->c[0], VIP, 80);
    b = lab_accept(l, NULL);
    d.key = NET;
    d.removed_services = &f->b.sv[0].key;
    d.n_removed_services = 1;
    assert_int_equal(kern_apply(lab_in(&f->lab, 0), diffs, 1, &f->err), 0);
    lab_out(&f->lab);
    assert_true(lab_echo(a, b));
    assert_int_equal(lab_connect(f->c[0], VIP, 80), -ECONNREFUSED);
    d.n_removed_services = 0;
    d.removed_endpoints = tasks;
    d.n_removed_endpoints = 2;
    assert_int_equal(kern_apply(lab_in(&f->lab, 0), diffs, 1, &f->err), 0);
    lab_out(&f->lab);
    assert_int_equal(lab_run(overlay, "! nft list table ip swarm_vips | grep -qw 10.0.1.2"), 0);
    assert_int_equal(lab_connect(f->c[0], VIP, 80), -ECONNREFUSED);
    close(a);
    close(b);
    close(l);
}

/* With this many entries, flush.c lets the kernel select those of the backend. */
static void udp_flow_moves_to_another_backend_on_a_busy_node(void **state)
{
    struct fixture *f = *state;
    int client, near, far;

    vip_network(f, false);
    serve_only(f, FAR);
    client = lab_udp(f->c[0], 0, 0);
    near = lab_udp(f->c[1], 0, 53);
    far = lab_udp(f->c[2], 0, 53);
    assert_true(lab_udp_echo(client, VIP, 53, far, CALLER));
    serve_only(f, NEAR);
    for (uint16_t port = 10000; port < 15000; port++) {
        struct sockaddr_in to = { AF_INET, htons(port), { htonl(VIP) }, { 0 } };

        assert_int_equal(sendto(client, "x", 1, 0, (struct sockaddr *)&to, sizeof(to)), 1);
    }
    assert_true(lab_udp_echo(client, VIP, 53, far, CALLER));
    f->b.t.n_endpoints = 2;
    apply(f);
    assert_true(lab_udp_echo(client, VIP, 53, near, CALLER));
    assert_int_equal(lab_run(f->lab.nodes[0].k->overlay,
                             "test $(cat /proc/sys/net/netfilter/nf_conntrack_count) -gt 4096"),
                     0);
    close(client);
    close(near);
    close(far);
}

static void each_of_many_services_has_round_robin(void **state)
{
    enum { SERVICES = 100 };
    Swarm__V1__NetworkTableDiff d = SWARM__V1__NETWORK_TABLE_DIFF__INIT;
    Swarm__V1__NetworkTableDiff *diffs[] = { &d };
    struct fixture *f = *state;
    unsigned hits[2] = { 0, 0 };
    int l[2];

    vip_network(f, false);
    d.key = NET;
    d.services = f->b.sv_p;
    d.n_services = 1;
    d.endpoints = f->b.ep_p + 1;
    d.n_endpoints = 2;
    for (unsigned i = 1; i < SERVICES; i++) {
        f->b.sv[0].key = f->b.ep[1].service = f->b.ep[2].service = SERVICE + i;
        f->b.sv[0].vip = IP(10, 0, 1, 100 + i);
        for (unsigned j = 1; j <= 2; j++)
            snprintf(f->b.task_ids[j], sizeof(f->b.task_ids[j]), "more%u-%u", i, j);
        assert_int_equal(kern_apply(lab_in(&f->lab, 0), diffs, 1, &f->err), 0);
        lab_out(&f->lab);
    }
    assert_int_equal(lab_nft_lines(f->lab.nodes[0].k->overlay, "numgen inc mod 2"), SERVICES);
    l[0] = lab_listen(f->c[1], 0, 80);
    l[1] = lab_listen(f->c[2], 0, 80);
    for (int i = 0; i < 16; i++)
        close(lab_connect(f->c[0], f->b.sv[0].vip, 80));
    for (size_t i = 0; i < 2; i++) {
        for (int fd; (fd = accept(l[i], NULL, NULL)) >= 0; close(fd))
            hits[i]++;
        close(l[i]);
    }
    assert_int_equal(hits[0], 8);
    assert_int_equal(hits[1], 8);
    vip_table(f, false);
    apply(f);
    assert_int_equal(lab_nft_lines(f->lab.nodes[0].k->overlay, "numgen"),
                     1 + BALANCER_SPARE_PICKERS);
}

static void preferred_local_task_gets_all_connections_while_it_serves(void **state)
{
    struct fixture *f = *state;
    int near, far;

    vip_network(f, false);
    f->b.sv[0].prefer_local = true;
    apply(f);
    near = lab_listen(f->c[1], 0, 80);
    far = lab_listen(f->c[2], 0, 80);
    for (int i = 0; i < 4; i++)
        assert_true(lab_reaches(f->c[0], VIP, 80, near, NULL));
    serve_only(f, FAR);
    assert_true(lab_reaches(f->c[0], VIP, 80, far, NULL));
    close(near);
    close(far);
}

/* ---- the routing mesh ------------------------------------------------------------------------ */

static const char *const nodes[] = { "fd00:51::1", "fd00:51::2" };

static void add_ip6_addresses(struct fixture *f)
{
    static const char add[] = "ip addr add %s/64 nodad dev $(ip -o route show 198.51.100.0/24 | "
                              "cut -d' ' -f3)";

    for (unsigned i = 0; i < LAB_NODES; i++)
        assert_int_equal(lab_run(f->lab.nodes[i].ns, add, nodes[i]), 0);
    assert_int_equal(lab_run(f->lab.client, add, "fd00:51::9"), 0);
}

static void published_port_answers_over_ipv6_and_the_task_sees_the_client(void **state)
{
    struct fixture *f = *state;
    int tcp, udp;

    mesh_network(f);
    add_ip6_addresses(f);
    tcp = listen6(f, f->c[1]);
    udp = socket6(f, f->c[1], SOCK_DGRAM, 53);
    assert_refused(f, f->lab.client, nodes[0], 8080); /* the task's node has not announced IPv6 */
    f->b.no[1].ipv6 = true;
    apply(f);
    for (unsigned i = 0; i < LAB_NODES; i++) {
        assert_tcp(f, f->lab.client, nodes[i], 8080, tcp, "fd00:51::9");
        assert_tcp(f, f->lab.nodes[i].ns, nodes[i], 8080, tcp, nodes[i]);
        assert_udp(f, f->lab.client, nodes[i], 5353, udp, 100);
        assert_udp(f, f->lab.nodes[i].ns, "::1", 5353, udp, 100);
    }
    close(tcp);
    assert_refused(f, f->lab.client, nodes[0], 8080);
    close(udp);
}

/* The node's own packets pass other hooks, and conntrack must not keep them either. */
static void connection_to_a_published_port_waits_up_to_the_limit(void **state)
{
    struct fixture *f = *state;
    SW_CLEANUP(sw_close_ptr) int listener = -1;
    int outside, own;

    mesh_network(f);
    listener = listen6(f, f->c[1]);
    f->b.sv[0].replacing = true;
    serve_only(f, 0);
    outside = connect_waiting(f, f->lab.client, "::ffff:198.51.100.1", 8080);
    own = connect_waiting(f, f->lab.nodes[0].ns, "::ffff:127.0.0.1", 8080);
    serve_only(f, IP(10, 0, 0, 6));
    assert_connect_ends_with(outside, 0);
    assert_connect_ends_with(own, 0);

    serve_only(f, 0);
    assert_int_equal(lab_run(f->lab.nodes[0].ns,
                             "nft list set ip swarm waiting | grep -q 'timeout 1m$' && nft '"
                             "delete element ip swarm waiting { 0.0.0.0 . tcp . 8080 }; "
                             "add element ip swarm waiting { 0.0.0.0 . tcp . 8080 timeout 1ms }'"),
                     0);
    assert_connect_ends_with(connect_started(f, f->lab.client, "::ffff:198.51.100.1", 8080),
                             ECONNREFUSED);
    apply(f); /* the same table does not begin another wait */
    assert_refused(f, f->lab.client, "::ffff:198.51.100.1", 8080);
    serve_only(f, IP(10, 0, 0, 6));
    assert_connect_ends_with(connect_started(f, f->lab.client, "::ffff:198.51.100.1", 8080), 0);
}

/* ufw and Docker set this policy. */
static void published_port_works_with_ip6tables_policy_drop(void **state)
{
    struct fixture *f = *state;
    struct kern *k = f->lab.nodes[0].k;
    int ns = f->lab.nodes[0].ns;
    int l;

    if (access("/usr/sbin/ip6tables", X_OK) != 0) {
        print_message("skipped: needs ip6tables\n");
        return;
    }
    mesh_network(f);
    add_ip6_addresses(f);
    f->b.no[1].ipv6 = true;
    apply(f);
    l = listen6(f, f->c[1]);
    assert_int_equal(lab_run(ns, "ip6tables -P FORWARD DROP"), 0);
    kern_firewall(lab_in(&f->lab, 0), true);
    lab_out(&f->lab);
    assert_null(k->foreign);
    assert_tcp(f, f->lab.client, nodes[0], 8080, l, "fd00:51::9");
    assert_int_equal(lab_run(ns,
                             "ip6tables -I DOCKER-USER -p tcp -m conntrack --ctorigdstport 8080 "
                             "--ctdir ORIGINAL -j REJECT --reject-with tcp-reset"),
                     0);
    assert_refused(f, f->lab.client, nodes[0], 8080);
    assert_int_equal(lab_run(ns,
                             "ip6tables -F DOCKER-USER && nft 'add table ip6 mine; add chain ip6 "
                             "mine passing { type filter hook forward priority 0; policy drop; }'"),
                     0);
    kern_firewall(lab_in(&f->lab, 0), true);
    assert_string_equal(k->foreign, "ip6 mine passing");
    kern_firewall(k, false);
    lab_out(&f->lab);
    assert_int_equal(lab_run(ns, "test $(ip6tables -S FORWARD | wc -l) = 1"), 0);
    close(l);
}

static void interfaces_accept_router_advertisements_although_the_mesh_forwards(void **state)
{
    struct fixture *f = *state;
    int ns = f->lab.nodes[0].ns;

    assert_int_equal(lab_run(ns, "ip link add early type bridge"), 0);
    mesh_network(f);
    assert_int_equal(lab_run(ns, "ip link add late type bridge && cd /proc/sys/net/ipv6/conf && "
                                 "grep -qx 1 all/forwarding && grep -qx 2 early/accept_ra && "
                                 "grep -qx 2 late/accept_ra && grep -qx 0 swgw/accept_ra"),
                     0);
}

static void port_with_a_host_address_is_published_only_there(void **state)
{
    static char loopback[] = "127.0.0.1";
    static char first_node[] = "198.51.100.1";
    struct fixture *f = *state;
    int l;

    mesh_network(f);
    l = lab_listen(f->c[1], 0, 80);
    f->b.po[0].host_ip = loopback;
    apply(f);
    assert_true(lab_reaches(f->lab.nodes[0].ns, IP(127, 0, 0, 1), 8080, l, NULL));
    assert_int_equal(lab_connect(f->lab.nodes[0].ns, NODE1, 8080), -ECONNREFUSED);
    assert_int_equal(lab_connect(f->lab.client, NODE1, 8080), -ECONNREFUSED);
    f->b.po[0].host_ip = first_node;
    apply(f);
    assert_true(lab_reaches(f->lab.client, NODE1, 8080, l, NULL));
    assert_int_equal(lab_connect(f->lab.client, NODE2, 8080), -ECONNREFUSED);
    assert_int_equal(lab_connect(f->lab.nodes[0].ns, IP(127, 0, 0, 1), 8080), -ECONNREFUSED);
    close(l);
}

static void task_needs_no_entry_for_each_node_and_keeps_connections_over_a_restart(void **state)
{
    struct fixture *f = *state;
    int l, a, b;

    mesh_network(f);
    build_endpoint(&f->b, SERVICE, 1, IP(10, 0, 0, 5));
    serve_only(f, IP(10, 0, 0, 5));
    attach(f, 0, 0, 0, IP(10, 0, 0, 5));
    l = lab_listen(f->c[0], 0, 80);
    a = lab_connect(f->lab.client, NODE2, 8080);
    b = lab_accept(l, NULL);
    restart(f, MESH, IP(10, 0, 0, 5));
    assert_true(lab_echo(b, a));
    assert_int_equal(lab_run(f->c[0], "test $(ip rule | grep -c fwmark) = 1"), 0);
    close(a);
    close(b);
    close(l);
}

static void tasks_on_the_ingress_network_do_not_reach_each_other(void **state)
{
    struct fixture *f = *state;
    struct pollfd server = { .events = POLLIN };

    mesh_network(f);
    build_endpoint(&f->b, 0, 1, IP(10, 0, 0, 5));
    build_endpoint(&f->b, 0, 2, IP(10, 0, 0, 7));
    apply(f);
    attach(f, 0, 0, 0, IP(10, 0, 0, 5));
    attach(f, 2, 1, 0, IP(10, 0, 0, 7));
    server.fd = socket6(f, f->c[1], SOCK_DGRAM, 53);
    assert_udp(f, f->lab.client, "::ffff:198.51.100.1", 5353, server.fd, 100);
    for (unsigned i = 0; i <= 2; i += 2) {
        SW_CLEANUP(sw_close_ptr) int fd = socket6(f, f->c[i], SOCK_DGRAM, 0);

        assert_int_equal(
            lab_run(f->c[i], "ip neigh replace 10.0.0.6 lladdr 02:42:0a:00:00:06 dev eth0"), 0);
        assert_int_equal(connect6(fd, "::ffff:10.0.0.6", 53), 0);
        assert_int_equal(send(fd, "x", 1, 0), 1);
    }
    assert_int_equal(poll(&server, 1, 200), 0);
    close(server.fd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(backend_sees_the_client_and_a_task_reaches_itself),
        T(connection_to_a_vip_waits_for_the_replacement),
        T(direct_connection_may_use_the_port_of_a_vip_connection),
        T(traffic_without_a_vip_is_only_bridged),
        T(networks_with_the_same_subnet_stay_apart),
        T(packet_from_an_interface_without_vips_is_not_routed),
        T(router_reaches_a_vip_only_from_its_own_address),
        T(connections_survive_a_restart),
        T(sweep_removes_the_rules_of_a_network_that_was_removed_while_stopped),
        T(removed_service_keeps_its_connections_until_its_tasks_end),
        T(udp_flow_moves_to_another_backend_on_a_busy_node),
        T(each_of_many_services_has_round_robin),
        T(preferred_local_task_gets_all_connections_while_it_serves),
        T(published_port_answers_over_ipv6_and_the_task_sees_the_client),
        T(connection_to_a_published_port_waits_up_to_the_limit),
        T(published_port_works_with_ip6tables_policy_drop),
        T(interfaces_accept_router_advertisements_although_the_mesh_forwards),
        T(port_with_a_host_address_is_published_only_there),
        T(task_needs_no_entry_for_each_node_and_keeps_connections_over_a_restart),
        T(tasks_on_the_ingress_network_do_not_reach_each_other),
    };

    sw_log_init("test_balancing", SW_LOG_WARN);
    if (!lab_possible()) {
        print_message("skipped: needs root and network namespaces\n");
        return 0;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
