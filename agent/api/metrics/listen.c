/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/metrics/listen.h"

#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/io/hostport.h"

/* Return: the descriptor, or -errno. */
static int listen_at(struct sw_ip ip, uint16_t port)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    struct sockaddr_storage a;
    const socklen_t len = sw_ip_sockaddr(ip, port, &a);
    const int on = 1;
    const int off = 0;

    fd = socket(a.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) < 0)
        return -errno;
    /* The default is the sysctl net.ipv6.bindv6only; see ipv6(7). */
    if (a.ss_family == AF_INET6 && setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off)) < 0)
        return -errno;
    if (bind(fd, (const struct sockaddr *)&a, len) < 0 || listen(fd, SOMAXCONN) < 0)
        return -errno;
    return sw_steal_fd(&fd);
}

int metrics_listen(const char *address, struct sw_err *err)
{
    const struct sw_ip any6 = { .len = 16 };
    struct sw_hostport hp;
    struct sw_ip ip;
    bool is_wildcard;
    int fd;

    if (sw_hostport_parse(address, 0, &hp, err) < 0)
        return err->code;
    if (!sw_ip_parse(hp.host, &ip))
        return sw_err_set(err, SW_E_INVALID, "\"%s\" is not an IP address", hp.host);
    is_wildcard = memcmp(ip.b, any6.b, ip.len) == 0;
    fd = listen_at(is_wildcard ? any6 : ip, hp.port);
    if (is_wildcard && fd == -EAFNOSUPPORT)
        fd = listen_at(sw_ip4(0), hp.port);
    return fd >= 0 ? fd : sw_err_errno(err, -fd, "listen on '%s'", address);
}
