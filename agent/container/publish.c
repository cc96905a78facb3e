/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/publish.h"

#include <arpa/inet.h>
#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "common/base/ip.h"
#include "common/base/macro.h"

#define BACKLOG 1024

/* Return: fd; -errno. */
static int listen_at(const struct net_port *p)
{
    int type = (p->proto == NET_UDP ? SOCK_DGRAM : SOCK_STREAM) | SOCK_CLOEXEC;
    SW_CLEANUP(sw_close_ptr) int fd = socket(AF_INET6, type, 0);
    struct sockaddr_in6 sa = { .sin6_family = AF_INET6, .sin6_port = htons(p->published) };
    int one = 1;

    if (fd < 0)
        return -errno;
    memcpy(&sa.sin6_addr, p->host_ip6, sizeof(p->host_ip6));
    if (setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &one, sizeof(one)) < 0 ||
        setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one)) < 0 ||
        bind(fd, (const struct sockaddr *)&sa, sizeof(sa)) < 0 ||
        (p->proto == NET_TCP && listen(fd, BACKLOG) < 0))
        return -errno;
    return sw_steal_fd(&fd);
}

static bool is_ip6(const struct net_port *p)
{
    return p->family != NET_IP4 && p->host_addr == 0 && p->proto != NET_SCTP && !p->no_host_port;
}

/* Other errors mean that the node has no IPv6. */
static bool is_in_use_or_exhausted(int error)
{
    return error == -EADDRINUSE || error == -EMFILE || error == -ENFILE || error == -ENOMEM ||
           error == -ENOBUFS;
}

/* A node without IPv6 is not an error, unless the port asks for an IPv6 address. */
static int listen_all(const struct net_result *r, int *fds, struct sw_err *err)
{
    char ip[INET6_ADDRSTRLEN];

    for (size_t i = 0; i < r->n_ports; i++) {
        const struct net_port *p = &r->ports[i];

        fds[i] = is_ip6(p) ? listen_at(p) : -1;
        if (fds[i] >= 0 || !is_ip6(p) || (p->family == NET_BOTH && !is_in_use_or_exhausted(fds[i])))
            continue;
        (void)inet_ntop(AF_INET6, p->host_ip6, ip, sizeof(ip));
        return fds[i] == -EADDRINUSE
                   ? sw_err_set(err, SW_E_CONFLICT,
                                "Bind for [%s]:%u failed: port is already allocated", ip,
                                p->published)
                   : sw_err_errno(err, -fds[i], "listen on [%s]:%u", ip, p->published);
    }
    return 0;
}

int publish_ip6(struct container *c, const struct net_result *r, struct sw_err *err)
{
    struct container_port to = { .addr = r->port_addr };
    SW_CLEANUP(sw_free_ptr) int *fds = NULL;
    int result;

    if (to.addr == 0 || r->n_ports == 0)
        return 0;
    fds = sw_calloc(r->n_ports, sizeof(*fds));
    result = listen_all(r, fds, err);
    for (size_t i = 0; i < r->n_ports; i++) {
        to.udp = r->ports[i].proto == NET_UDP;
        to.port = r->ports[i].target;
        if (fds[i] > 0 && result == 0)
            result = container_proxy(c, fds[i], &to, err);
        else if (fds[i] > 0)
            (void)close(fds[i]);
    }
    return result;
}

void publish_mesh(struct container *c, const struct net_result *r)
{
    for (size_t i = 0; i < r->n_proxy_sockets; i++) {
        struct net_proxy_socket *s = &r->proxy_sockets[i];
        const struct container_port to = { s->proto == NET_UDP, s->addr, s->target,
                                           NET_PROXY_SOURCE };
        struct sw_err ignored; /* the loss of the shim is reported as the container's exit */

        (void)container_proxy(c, sw_steal_fd(&s->fd), &to, &ignored);
    }
}

void publish_moved(struct container *c, const struct net_result *r)
{
    /* The previous address may be given to another container, and 0 would close the ports for good.
     * connect(2) to the broadcast address fails. */
    struct container_port to = { .addr = r->port_addr != 0 ? r->port_addr : INADDR_BROADCAST };
    struct sw_err ignored;

    if (r->n_ports > 0)
        (void)container_proxy(c, -1, &to, &ignored);
}

void publish_end(struct container *c)
{
    const struct container_port nowhere = { .addr = 0 };
    struct sw_err ignored;

    (void)container_proxy(c, -1, &nowhere, &ignored);
}

bool publish_has_loopback6(void)
{
    static const struct net_port loopback = { .proto = NET_UDP, .host_ip6[15] = 1 };
    SW_CLEANUP(sw_close_ptr) int fd = listen_at(&loopback);

    return fd >= 0;
}

bool publish_is_dual_stack(const struct net_port *p)
{
    static const struct net_port anywhere = { .proto = NET_UDP };
    SW_CLEANUP(sw_close_ptr) int fd = -1;

    if (p->family != NET_BOTH || p->host_addr != 0 || p->proto == NET_SCTP)
        return false;
    fd = listen_at(&anywhere); /* tests whether the node has IPv6 */
    return fd >= 0;
}
