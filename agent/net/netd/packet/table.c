/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/netd/packet/table.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"

#define IP6_HEADER       40u
#define IP6_HOP_BY_HOP   0
#define IP6_ROUTING      43
#define IP6_ICMP         58
#define IP6_DESTINATION  60
#define ND_ADVERTISEMENT 136 /* RFC 4861, section 4.4 */
#define ND_TARGET        8u

/* ------------------------------------------------------------------------------------ networks */

struct vtep_net *vtep_net_new(uint32_t subnet, uint32_t prefix_len)
{
    struct vtep_net *net = sw_try_calloc(1, sizeof(*net));

    if (net == NULL)
        return NULL;
    sw_subnets_add(&net->subnets, subnet, prefix_len);
    net->refs = 1;
    return net;
}

int vtep_net_unshare(struct vtep_net **net)
{
    struct vtep_net *copy;

    if ((*net)->refs == 1)
        return 0;
    copy = sw_try_memdup(*net, sizeof(*copy));
    if (copy == NULL)
        return -ENOMEM;
    copy->refs = 1;
    copy->owners = vtep_map_share(&(*net)->owners);
    copy->members = vtep_map_share(&(*net)->members);
    (*net)->refs--;
    *net = copy;
    return 0;
}

int vtep_net_add(struct vtep_net *net, uint32_t addr, uint64_t node)
{
    return addr != 0 && node != 0 ? vtep_map_add(&net->owners, addr, node) : 0;
}

int vtep_net_remove(struct vtep_net *net, uint32_t addr, uint64_t node)
{
    return vtep_map_remove(&net->owners, addr, node);
}

int vtep_net_set_member(struct vtep_net *net, uint64_t node, bool member)
{
    size_t it = 0;

    if (node == 0 || (vtep_map_next(&net->members, node, &it) != 0) == member)
        return 0;
    if ((member ? vtep_map_add : vtep_map_remove)(&net->members, node, node) < 0)
        return -ENOMEM;
    net->n_members = member ? net->n_members + 1 : net->n_members - 1;
    return 0;
}

struct vtep_net *vtep_net_ref(struct vtep_net *net)
{
    net->refs++;
    return net;
}

void vtep_net_unref(struct vtep_net *net)
{
    if (net == NULL || --net->refs > 0)
        return;
    vtep_map_clear(&net->owners);
    vtep_map_clear(&net->members);
    sw_free(net);
}

uint64_t vtep_net_owner(const struct vtep_net *net, uint32_t addr)
{
    size_t it = 0;

    return vtep_map_next(&net->owners, addr, &it);
}

uint32_t vtep_mac_addr(const uint8_t mac[6])
{
    return vtep_be16(mac) == VTEP_MAC_PREFIX ? vtep_be32(mac + 2) : 0;
}

static bool addr_ok(const struct vtep_net *net, uint64_t node, uint32_t addr)
{
    uint64_t owner = vtep_net_owner(net, addr);

    return owner == node || (owner == 0 && !sw_subnets_has4(&net->subnets, addr));
}

static bool addr6_ok(const struct vtep_net *net, uint64_t node, const uint8_t *bytes)
{
    struct sw_ip ip = { .len = sizeof(ip.b) };
    uint32_t addr;

    memcpy(ip.b, bytes, sizeof(ip.b));
    addr = sw_subnets_addr4(&net->subnets, ip);
    return addr != 0 ? vtep_net_owner(net, addr) == node : !sw_subnets_has6(&net->subnets, ip);
}

/* Return: the target address if the IPv6 packet @ip is a neighbor advertisement, else NULL.
 * Receivers ignore one that is fragmented (RFC 6980). */
static const uint8_t *advertised_target(const uint8_t *ip, size_t n)
{
    uint8_t next = ip[6];
    size_t at = IP6_HEADER;

    while (at + 2 <= n &&
           (next == IP6_HOP_BY_HOP || next == IP6_ROUTING || next == IP6_DESTINATION)) {
        next = ip[at];
        at += ((size_t)ip[at + 1] + 1) * 8;
    }
    if (next != IP6_ICMP || at + ND_TARGET + 16 > n || ip[at] != ND_ADVERTISEMENT)
        return NULL;
    return ip + at + ND_TARGET;
}

static bool ip6_ok(const struct vtep_net *net, uint64_t node, const uint8_t *ip, size_t n)
{
    const uint8_t *target = advertised_target(ip, n);

    return addr6_ok(net, node, ip + 8) && (target == NULL || addr6_ok(net, node, target));
}

bool vtep_source_ok(const struct vtep_net *net, uint64_t node, const uint8_t *frame, size_t n,
                    const struct vtep_frame *f)
{
    uint32_t addr = vtep_mac_addr(frame + 6);

    if (addr == 0 || vtep_net_owner(net, addr) != node)
        return false;
    if (f->ethertype == VTEP_ETH_IPV4)
        return addr_ok(net, node, vtep_be32(frame + f->l3 + 12));
    if (f->ethertype == VTEP_ETH_IPV6)
        return ip6_ok(net, node, frame + f->l3, n - f->l3);
    if (f->ethertype == VTEP_ETH_ARP) /* RFC 826: sender's hardware and protocol address */
        return n >= f->l3 + 28u && vtep_mac_addr(frame + f->l3 + 8) == addr &&
               addr_ok(net, node, vtep_be32(frame + f->l3 + 14));
    return true;
}

/* --------------------------------------------------------------------------------------- table */

struct vtep_table *vtep_table_new(size_t n_slots)
{
    struct vtep_table *t = sw_try_calloc(1, sizeof(*t));

    if (t == NULL)
        return NULL;
    t->n_slots = n_slots;
    t->slots = sw_try_calloc(n_slots + 1, sizeof(*t->slots));
    if (t->slots == NULL) {
        vtep_table_free(t);
        return NULL;
    }
    return t;
}

void vtep_table_free(struct vtep_table *t)
{
    if (t == NULL)
        return;
    for (size_t i = 0; t->slots != NULL && i < t->n_slots; i++)
        vtep_net_unref(t->slots[i].net);
    sw_free(t->slots);
    vtep_map_clear(&t->peers);
    vtep_map_clear(&t->rx);
    sw_free(t);
}

const struct vtep_peer *vtep_table_peer(const struct vtep_table *t, uint64_t node)
{
    size_t it = 0;

    return (const struct vtep_peer *)(uintptr_t)vtep_map_next(&t->peers, node, &it);
}

struct vtep_rx_sa *vtep_table_rx(const struct vtep_table *t, uint32_t index, size_t *it)
{
    return (struct vtep_rx_sa *)(uintptr_t)vtep_map_next(&t->rx, index, it);
}

int vtep_table_vni(const struct vtep_table *t, uint32_t vni)
{
    for (size_t i = 0; i < t->n_slots; i++) {
        if (t->slots[i].net != NULL && t->slots[i].vni == vni)
            return (int)i;
    }
    return -1;
}
