/* SPDX-License-Identifier: Apache-2.0 */
#include "common/io/tcp_owner.h"

#include <errno.h>

#if defined(__linux__) && defined(_GNU_SOURCE)
#include <linux/inet_diag.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/io/hostport.h"

/* The port has the same offset in the addresses of both families. */
static void put_end(const struct sockaddr_in6 *a, uint32_t address[4], uint16_t *port)
{
    const struct sw_ip ip = sw_ip_of_sockaddr((const struct sockaddr *)a);

    memcpy(address, ip.b, ip.len);
    *port = a->sin6_port;
}

int sw_tcp_owner(int fd, struct sw_tcp_owner *out)
{
    SW_CLEANUP(sw_close_ptr)
    int nl = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG);
    struct {
        struct nlmsghdr h;
        struct inet_diag_req_v2 r;
    } request = { { sizeof(request), SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST, 0, 0 },
                  { .sdiag_protocol = IPPROTO_TCP,
                    .id.idiag_cookie = { INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE } } };
    struct {
        struct nlmsghdr h;
        struct inet_diag_msg m;
        struct rtattr attributes[128];
    } reply;
    struct sockaddr_in6 own = { 0 }, peer = { 0 };
    ssize_t n;

    if (nl < 0 || getsockname(fd, (struct sockaddr *)&own, &(socklen_t){ sizeof(own) }) < 0)
        return -errno;
    request.r.sdiag_family = (uint8_t)own.sin6_family;
    if (getpeername(fd, (struct sockaddr *)&peer, &(socklen_t){ sizeof(peer) }) == 0) {
        put_end(&peer, request.r.id.idiag_src, &request.r.id.idiag_sport);
        put_end(&own, request.r.id.idiag_dst, &request.r.id.idiag_dport);
    } else {
        put_end(&own, request.r.id.idiag_src, &request.r.id.idiag_sport);
    }
    if (send(nl, &request, sizeof(request), 0) < 0 || (n = recv(nl, &reply, sizeof(reply), 0)) < 0)
        return -errno;
    n -= (ssize_t)NLMSG_LENGTH(sizeof(reply.m));
    /* The kernel falls back to a listener with that address, and reports a closed socket as root's. */
    if (n < 0 || reply.h.nlmsg_type != SOCK_DIAG_BY_FAMILY ||
        reply.m.id.idiag_dport != request.r.id.idiag_dport)
        return -ENOENT;
    if (reply.m.idiag_inode == 0)
        return -ECONNRESET;
    *out = (struct sw_tcp_owner){ .uid = reply.m.idiag_uid };
    for (struct rtattr *a = reply.attributes; RTA_OK(a, n); a = RTA_NEXT(a, n)) {
        if (a->rta_type == INET_DIAG_CGROUP_ID && RTA_PAYLOAD(a) == sizeof(out->cgroup))
            memcpy(&out->cgroup, RTA_DATA(a), sizeof(out->cgroup));
    }
    return 0;
}
#else
int sw_tcp_owner(int fd, struct sw_tcp_owner *out)
{
    (void)fd;
    (void)out;
    return -ENOSYS;
}
#endif
