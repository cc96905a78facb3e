/* SPDX-License-Identifier: Apache-2.0
 * proxy.c - see proxy.h.
 *
 * The proxy connects to the task's IPv4 ingress address from NET_PROXY_SOURCE, which a local
 * route provides, so it cannot reach a socket on 127.0.0.1. Other nodes see an ordinary IPv6
 * backend. The sockets and rules are created before the container starts, and the adoption of a
 * running container leaves them alone. */
#include "agent/net/kernel/proxy.h"

#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

#include "agent/net/kernel/kern_priv.h"
#include "agent/net/netlink/nft.h"
#include "agent/net/netlink/ns.h"
#include "common/base/alloc.h"
#include "common/log/log.h"

#define T "ip6 swarm_proxy "

/* For each protocol. A range of media ports would otherwise use up the task's ephemeral ports. */
#define PORTS_MAX     128
#define BIND_ATTEMPTS 64

/* The socket expression ends its rule if no socket would receive the packet.
 *
 * NAT is decided once for each conntrack entry, and a UDP client can keep its entry indefinitely.
 * Datagrams without a socket are therefore tracked in a zone of their own, so that the client gets
 * a new entry as soon as the program binds an IPv6 socket. An ICMP error about a datagram of the
 * proxy needs the same zone; @th,112,8 is the Next Header field of the packet that it quotes.
 *
 * The chain "divert" runs before the DNAT of rules_return(). */
static void base_rules(struct sw_buf *b, struct sw_ip own)
{
    sw_buf_puts(b, "add table " T "\ndelete table " T "\nadd table " T "\n"
                   "add map " T "ports { type inet_proto . inet_service : "
                   "ipv6_addr . inet_service ; }\n"
                   "add chain " T "udp_zone\n"
                   "add chain " T "track { type filter hook prerouting priority -300 ; }\n"
                   "add chain " T "divert { type nat hook prerouting priority -101 ; }\n");
    sw_buf_printf(b,
                  "add rule " T "track ip6 daddr != %s accept\n"
                  "add rule " T "divert ip6 daddr != %s accept\n",
                  sw_ip_text(own).s, sw_ip_text(own).s);
    sw_buf_puts(b, "add rule " T "track meta l4proto udp jump udp_zone\n"
                   "add rule " T "track icmpv6 type packet-too-big @th,112,8 17 jump udp_zone\n"
                   "add rule " T "track icmpv6 type packet-too-big @th,112,8 44 jump udp_zone\n"
                   "add rule " T "udp_zone socket wildcard 1 accept\n"
                   "add rule " T "udp_zone socket wildcard 0 accept\n"
                   "add rule " T "udp_zone ct original zone set 1\n"
                   "add rule " T "divert socket wildcard 1 accept\n"
                   "add rule " T "divert socket wildcard 0 accept\n"
                   "add rule " T "divert meta l4proto { tcp, udp } "
                   "dnat ip6 to meta l4proto . th dport map @ports\n");
}

/* Return: the lowest target port of @proto that is greater than @after; 0 if there is none. */
static uint16_t next_target(const struct net_attach *a, enum net_proto proto, uint16_t after)
{
    uint16_t next = 0;

    for (size_t i = 0; i < a->n_mesh_ports; i++) {
        const struct net_port *p = &a->mesh_ports[i];

        if (p->proto == proto && p->target > after && (next == 0 || p->target < next))
            next = p->target;
    }
    return next;
}

static bool is_target(const struct net_port *ports, size_t n, enum net_proto proto, uint16_t port)
{
    for (size_t i = 0; i < n; i++)
        if (ports[i].proto == proto && ports[i].target == port)
            return true;
    return false;
}

/* Return: a socket on an ephemeral @port that the task does not publish; a negative code. */
static int open_socket(const struct net_attach *a, enum net_proto proto, struct sw_ip own,
                       uint16_t *port, struct sw_err *err)
{
    const int type = (proto == NET_UDP ? SOCK_DGRAM : SOCK_STREAM) | SOCK_CLOEXEC;
    const int one = 1;

    for (int i = 0; i < BIND_ATTEMPTS; i++) {
        SW_CLEANUP(sw_close_ptr) int fd = socket(AF_INET6, type, 0);
        struct sockaddr_in6 sa = { .sin6_family = AF_INET6 };
        socklen_t len = sizeof(sa);

        memcpy(&sa.sin6_addr, own.b, sizeof(sa.sin6_addr));
        /* A new address is tentative for a moment, even without duplicate address detection. */
        if (fd < 0 || setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &one, sizeof(one)) < 0 ||
            bind(fd, (const struct sockaddr *)&sa, sizeof(sa)) < 0 ||
            getsockname(fd, (struct sockaddr *)&sa, &len) < 0 ||
            (proto == NET_TCP && listen(fd, SOMAXCONN) < 0))
            return sw_err_errno(err, errno, "open a socket");
        *port = ntohs(sa.sin6_port);
        if (!is_target(a->mesh_ports, a->n_mesh_ports, proto, *port) &&
            !is_target(a->ports, a->n_ports, proto, *port))
            return sw_steal_fd(&fd);
    }
    return sw_err_set(err, SW_E_EXHAUSTED, "no ephemeral port is free");
}

static int open_sockets(const struct kern_port *mesh, const struct net_attach *a,
                        enum net_proto proto, struct net_result *out, struct sw_buf *rules,
                        struct sw_err *err)
{
    uint16_t target = 0;

    for (int n = 0; n < PORTS_MAX && (target = next_target(a, proto, target)) != 0; n++) {
        uint16_t port = 0;
        int fd = open_socket(a, proto, mesh->addr6, &port, err);

        if (fd < 0)
            return fd;
        out->proxy_sockets[out->n_proxy_sockets++] =
            (struct net_proxy_socket){ fd, proto, mesh->addr, target };
        sw_buf_printf(rules, "add element " T "ports { %s . %u : %s . %u }\n",
                      rules_proto_name((uint8_t)proto), target, sw_ip_text(mesh->addr6).s, port);
    }
    return 0;
}

/* The thread is in the container's namespace. */
static int open_inside(struct kern *k, const struct kern_port *mesh, const struct net_attach *a,
                       struct net_result *out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf rules = SW_BUF_INIT;

    out->proxy_sockets =
        sw_calloc(SW_MIN(a->n_mesh_ports, (size_t)2 * PORTS_MAX), sizeof(*out->proxy_sockets));
    base_rules(&rules, mesh->addr6);
    if (open_sockets(mesh, a, NET_TCP, out, &rules, err) < 0 ||
        open_sockets(mesh, a, NET_UDP, out, &rules, err) < 0)
        return err->code;
    return kern_nft_here(k, &rules, err);
}

void kern_proxy_open(struct kern *k, const struct kern_cont *c, const struct net_attach *a,
                     struct net_result *out)
{
    const struct kern_port *mesh = kern_mesh_port(c);
    struct sw_err err;
    int r;

    if (mesh == NULL || mesh->addr6.len == 0 || a->n_mesh_ports == 0)
        return;
    r = ns_enter(c->ns, &err);
    if (r == 0) {
        r = open_inside(k, mesh, a, out, &err);
        ns_leave(k->home);
    }
    if (r == 0)
        return;
    kern_proxy_close(out);
    log_warn("cannot set up the IPv6 proxy: IPv6 clients reach the task only if it listens on IPv6 "
             "container=%.12s error=%s",
             c->id, err.msg);
}

void kern_proxy_close(struct net_result *r)
{
    while (r->n_proxy_sockets > 0)
        sw_close_ptr(&r->proxy_sockets[--r->n_proxy_sockets].fd);
    sw_free(sw_steal(r->proxy_sockets));
}
