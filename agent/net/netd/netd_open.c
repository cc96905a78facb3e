/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/netd/netd_open.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netinet/udp.h>
#include <stdbool.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/net/netd/packet/wire.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/io/hostport.h"

#define RCVBUF     (8 * 1024 * 1024)
#define PORT_TRIES 100 /* one in VTEP_WORKERS fits */
#define SNDBUF                                                                                     \
    (256 * 1024) /* what may wait below us, see worker_tx.c; the kernel takes twice that */

/* ---------------------------------------------------------------------------------------- taps */

static int tap_queue(const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    struct ifreq ifr = { 0 };
    size_t n = strlen(name);

    if (n == 0 || n >= IFNAMSIZ)
        return sw_err_set(err, SW_E_INVALID, "tap '%s': bad name", name);
    memcpy(ifr.ifr_name, name, n);
    fd = open("/dev/net/tun", O_RDWR | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return sw_err_errno(err, errno, "open /dev/net/tun");
    ifr.ifr_flags = (short)(IFF_TAP | IFF_NO_PI | IFF_VNET_HDR | IFF_MULTI_QUEUE);
    if (ioctl(fd, TUNSETIFF, &ifr) < 0)
        return sw_err_errno(err, errno, "tap '%s'", name);
    if (ioctl(fd, TUNSETPERSIST, 1ul) < 0)
        return sw_err_errno(err, errno, "tap '%s': keep it", name);
    return sw_steal_fd(&fd);
}

int netd_tap_open(const char *name, size_t n, int *fds, struct sw_err *err)
{
    for (size_t i = 0; i < n; i++) {
        fds[i] = tap_queue(name, err);
        if (fds[i] < 0) {
            while (i > 0)
                sw_close_ptr(&fds[--i]);
            return err->code;
        }
    }
    return 0;
}

/* ----------------------------------------------------------------------------------------- udp */

struct addr {
    union {
        struct sockaddr_storage any;
        struct sockaddr sa;
        struct sockaddr_in in;
        struct sockaddr_in6 in6;
    } u;
    socklen_t len;
};

static int addr_parse(struct addr *a, const char *text, uint16_t port, struct sw_err *err)
{
    struct sw_ip ip;

    if (!sw_ip_parse(text, &ip))
        return sw_err_set(err, SW_E_INVALID, "data path address '%s' is no IP address", text);
    a->len = sw_ip_sockaddr(ip, port, &a->u.any);
    return 0;
}

static int set_int(int fd, int level, int name, int value)
{
    return setsockopt(fd, level, name, &value, sizeof(value));
}

/* Enable path MTU discovery: sending an oversized packet fails with EMSGSIZE, which worker_tx.c
 * handles. */
static int dont_fragment(int fd, int family)
{
    if (family == AF_INET6)
        return set_int(fd, IPPROTO_IPV6, IPV6_MTU_DISCOVER, IPV6_PMTUDISC_DO);
    return set_int(fd, IPPROTO_IP, IP_MTU_DISCOVER, IP_PMTUDISC_DO);
}

/* An address that a router in front of this node has for it is none of its own: then any will do.
 */
static int bind_near(int fd, const struct addr *a)
{
    struct addr any = *a;

    if (bind(fd, &a->u.sa, a->len) == 0)
        return 0;
    if (errno != EADDRNOTAVAIL)
        return -errno;
    if (a->u.sa.sa_family == AF_INET6)
        any.u.in6.sin6_addr = in6addr_any;
    else
        any.u.in.sin_addr.s_addr = htonl(INADDR_ANY);
    return bind(fd, &any.u.sa, any.len) == 0 ? 0 : -errno;
}

static int udp_one(const struct addr *a, bool receive, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    int r;

    fd = socket(a->u.sa.sa_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return sw_err_errno(err, errno, "data path socket");
    if (dont_fragment(fd, a->u.sa.sa_family) < 0)
        return sw_err_errno(err, errno, "data path socket: do not fragment");
    if (a->u.sa.sa_family == AF_INET6)
        (void)set_int(fd, IPPROTO_IPV6, IPV6_V6ONLY, 1);
    if (receive) {
        if (set_int(fd, SOL_SOCKET, SO_RCVBUFFORCE, RCVBUF) < 0)
            (void)set_int(fd, SOL_SOCKET, SO_RCVBUF, RCVBUF);
        if (set_int(fd, SOL_SOCKET, SO_REUSEPORT, 1) < 0)
            return sw_err_errno(err, errno, "data path socket: share the port");
        (void)set_int(fd, SOL_UDP, UDP_GRO, 1); /* absent before Linux 5.0: slower, not wrong */
    }
    if (set_int(fd, SOL_SOCKET, SO_SNDBUFFORCE, SNDBUF) < 0) /* both kinds send, across NAT */
        (void)set_int(fd, SOL_SOCKET, SO_SNDBUF, SNDBUF);
    r = bind_near(fd, a);
    if (r < 0)
        return sw_err_errno(err, -r, "bind data path socket");
    return sw_steal_fd(&fd);
}

/* Worker i of one node speaks to worker i of the others, so that one thread has both directions of
 * a connection. The sender's port tells its number. */
static int udp_out(const struct addr *a, size_t worker, struct sw_err *err)
{
    for (int left = PORT_TRIES;; left--) {
        struct addr got = { .len = sizeof(got.u) };
        int fd = udp_one(a, false, err);

        if (fd < 0 || left == 0 || getsockname(fd, &got.u.sa, &got.len) < 0 ||
            ntohs(got.u.in.sin_port) % VTEP_WORKERS == worker) /* sin6_port lies there as well */
            return fd;
        (void)close(fd);
    }
}

/* Without it, or behind a router that changes ports, some connections need two threads. */
static void steer(int fd, int family, size_t workers)
{
    uint32_t port = (uint32_t)SKF_NET_OFF + (family == AF_INET6 ? 40u : 20u);
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_H | BPF_ABS, port),
        BPF_STMT(BPF_ALU | BPF_MOD | BPF_K, VTEP_WORKERS),
        BPF_STMT(BPF_ALU | BPF_MOD | BPF_K, (uint32_t)workers),
        BPF_STMT(BPF_RET | BPF_A, 0),
    };
    const struct sock_fprog prog = { SW_ARRAY_LEN(code), code };

    (void)setsockopt(fd, SOL_SOCKET, SO_ATTACH_REUSEPORT_CBPF, &prog, sizeof(prog));
}

int netd_udp_open(const char *local_addr, uint16_t port, size_t workers, int *fds,
                  struct sw_err *err)
{
    struct addr in, out;
    int r;

    r = addr_parse(&in, local_addr, port, err);
    if (r == 0)
        r = addr_parse(&out, local_addr, 0, err);
    if (r < 0)
        return r;
    for (size_t i = 0; i < 2 * workers; i++) {
        fds[i] = i % 2 == 0 ? udp_one(&in, true, err) : udp_out(&out, i / 2, err);
        if (fds[i] < 0) {
            while (i > 0)
                sw_close_ptr(&fds[--i]);
            return sw_err_wrap(err, "%s port %u", local_addr, port);
        }
    }
    steer(fds[0], in.u.sa.sa_family, workers);
    return 0;
}
