/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/address/probe.h"

#include <errno.h>
#include <linux/filter.h>
#include <net/ethernet.h>
#include <netinet/icmp6.h>
#include <netpacket/packet.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "common/base/macro.h"

#define HOP_LIMIT         255 /* proves that no router has forwarded the message (RFC 4861, 3.1) */
#define READS_MAX         256
#define MESSAGE_BYTES_MAX 1280

static struct sockaddr_ll broadcast(int index)
{
    return (struct sockaddr_ll){ .sll_family = AF_PACKET,
                                 .sll_protocol = htons(ETH_P_ARP),
                                 .sll_ifindex = index,
                                 .sll_halen = ETH_ALEN,
                                 .sll_addr = { 0xff, 0xff, 0xff, 0xff, 0xff, 0xff } };
}

/* Accepts messages with the last four bytes of @ip at @offset. Other traffic could otherwise fill the
 * socket between two ticks, and displace the holder's answer. */
static int filter_by_address(int fd, struct sw_ip ip, uint32_t offset)
{
    const uint8_t *b = ip.b + ip.len - 4;
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offset),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K,
                 (uint32_t)b[0] << 24 | (uint32_t)b[1] << 16 | (uint32_t)b[2] << 8 | b[3], 0, 1),
        BPF_STMT(BPF_RET | BPF_K, UINT16_MAX),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    const struct sock_fprog program = { SW_ARRAY_LEN(code), code };

    return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program));
}

static bool set_up_arp(int fd, struct sw_ip ip, int index)
{
    const struct sockaddr_ll local = broadcast(index);

    return filter_by_address(fd, ip, ADDRESS_ARP_SENDER_IP) == 0 &&
           bind(fd, (const struct sockaddr *)&local, sizeof(local)) == 0;
}

static bool set_option(int fd, int level, int name, int value)
{
    return setsockopt(fd, level, name, &value, sizeof(value)) == 0;
}

static bool set_up_icmp6(int fd, struct sw_ip ip, int index)
{
    return filter_by_address(fd, ip, sizeof(struct nd_neighbor_advert) - 4) == 0 &&
           set_option(fd, SOL_SOCKET, SO_BINDTOIFINDEX, index) &&
           set_option(fd, IPPROTO_IPV6, IPV6_MULTICAST_HOPS, HOP_LIMIT) &&
           set_option(fd, IPPROTO_IPV6, IPV6_MULTICAST_LOOP, 0) &&
           set_option(fd, IPPROTO_IPV6, IPV6_RECVHOPLIMIT, 1);
}

int address_probe_open(struct sw_ip ip, const struct address_interface *interface,
                       struct sw_err *err)
{
    const int flags = SOCK_NONBLOCK | SOCK_CLOEXEC;
    int fd = ip.len == 4 ? socket(AF_PACKET, SOCK_DGRAM | flags, 0)
                         : socket(AF_INET6, SOCK_RAW | flags, IPPROTO_ICMPV6);

    if (fd >= 0 && (ip.len == 4 ? set_up_arp : set_up_icmp6)(fd, ip, interface->index))
        return fd;
    (void)sw_err_errno(err, errno, "open a raw socket on %s", interface->name);
    if (fd >= 0)
        (void)close(fd);
    return err->code;
}

/* All nodes, or the solicited-node group of @ip (RFC 4291, 2.7.1). */
static struct sockaddr_in6 multicast(enum address_packet kind, struct sw_ip ip, int index)
{
    struct sockaddr_in6 to = { .sin6_family = AF_INET6,
                               .sin6_addr.s6_addr = { 0xff, 2, [15] = 1 },
                               .sin6_scope_id = (uint32_t)index };

    if (kind == ADDRESS_PROBE) {
        to.sin6_addr.s6_addr[11] = 1;
        to.sin6_addr.s6_addr[12] = 0xff;
        memcpy(to.sin6_addr.s6_addr + 13, ip.b + 13, 3);
    }
    return to;
}

int address_probe_send(int fd, enum address_packet kind, struct sw_ip ip,
                       const struct address_interface *interface, struct sw_err *err)
{
    const struct sockaddr_ll to4 = broadcast(interface->index);
    const struct sockaddr_in6 to6 = multicast(kind, ip, interface->index);
    const struct sockaddr *to = ip.len == 4 ? (const void *)&to4 : (const void *)&to6;
    uint8_t packet[ADDRESS_PACKET_MAX];
    size_t len = address_packet_build(kind, ip, interface->mac, packet);
    struct ifreq link = { 0 };

    memcpy(link.ifr_name, interface->name, sizeof(link.ifr_name));
    if (ioctl(fd, SIOCGIFFLAGS, &link) < 0 || !(link.ifr_flags & IFF_RUNNING))
        return sw_err_set(err, -ENETDOWN, "the interface %s is down", interface->name);
    if (sendto(fd, packet, len, 0, to, ip.len == 4 ? sizeof(to4) : sizeof(to6)) < 0)
        return sw_err_errno(err, errno, "send a probe on %s", interface->name);
    return 0;
}

static bool is_from_link(struct msghdr *m)
{
    const struct cmsghdr *c = CMSG_FIRSTHDR(m);
    int hops = 0;

    if (c != NULL && c->cmsg_level == IPPROTO_IPV6 && c->cmsg_type == IPV6_HOPLIMIT)
        memcpy(&hops, CMSG_DATA(c), sizeof(hops));
    return hops == HOP_LIMIT;
}

static bool is_own(const struct address_interface *interface, const struct address_mac *mac)
{
    for (size_t i = 0; i < interface->n_own; i++) {
        if (memcmp(&interface->own[i], mac, sizeof(*mac)) == 0)
            return true;
    }
    return memcmp(&interface->mac, mac, sizeof(*mac)) == 0;
}

bool address_probe_receive(int fd, struct sw_ip ip, const struct address_interface *interface,
                           struct address_mac *mac, bool *offered)
{
    bool claimed = false;

    for (int i = 0; i < READS_MAX; i++) {
        _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
        uint8_t data[MESSAGE_BYTES_MAX];
        struct iovec part = { data, sizeof(data) };
        struct msghdr m = { .msg_iov = &part,
                            .msg_iovlen = 1,
                            .msg_control = control,
                            .msg_controllen = sizeof(control) };
        ssize_t len = recvmsg(fd, &m, 0);
        struct address_mac sender;

        if (len < 0)
            break;
        if ((ip.len != 4 && !is_from_link(&m)) ||
            !address_packet_claims(data, (size_t)len, ip, &sender) || is_own(interface, &sender))
            continue;
        if (!claimed || memcmp(&sender, mac, sizeof(sender)) > 0)
            *mac = sender;
        claimed = true;
        if (address_packet_is_offer(data, (size_t)len, ip))
            *offered = true;
    }
    return claimed;
}
