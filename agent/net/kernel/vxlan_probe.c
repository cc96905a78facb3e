/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/kernel/vxlan_probe.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/if_ether.h>
#include <netpacket/packet.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

#include <linux/filter.h>

#include "agent/net/kernel/kern_priv.h"
#include "agent/net/netlink/ns.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"

#define ROUNDS   5
#define ROUND_MS 300

/* ---- choosing the targets ---- */

/* Return: the address of a container of this node on @n; 0 if there is none. */
static uint32_t local_addr(const struct kern *k, const struct kern_net *n)
{
    const struct kern_cont *c;

    for (size_t it = 0; (c = sw_map_next(&k->conts, &it)) != NULL;)
        for (size_t i = 0; i < c->n_ports; i++)
            if (c->ports[i].net == n)
                return c->ports[i].addr;
    return 0;
}

static void add_target(struct vxlan_probe *p, uint64_t node, struct vxlan_target target)
{
    size_t i = 0;

    while (i < p->n_peers && p->peers[i].node != node)
        i++;
    if (i == VXLAN_PROBE_PEERS || p->peers[i].n_targets == VXLAN_PROBE_TARGETS)
        return;
    p->n_peers = SW_MAX(p->n_peers, i + 1);
    p->peers[i].node = node;
    p->peers[i].targets[p->peers[i].n_targets++] = target;
}

/* The search begins after the local address, so that different nodes choose different peers. */
static void add_network(struct vxlan_probe *p, const struct kern *k, const struct kern_net *n)
{
    SW_CLEANUP(table_free_ptr) struct table *t = NULL;
    uint32_t source;
    size_t first = 0;

    if (n->t->encrypted || n->t->local != NULL || n->uplink == 0)
        return;
    source = local_addr(k, n);
    if (source == 0)
        return;
    t = table_index_view(n->index, TABLE_REMOTES);
    while (first < t->n_remotes && t->remotes[first].addr < source)
        first++;
    for (size_t i = 0; i < t->n_remotes; i++) {
        uint32_t addr = t->remotes[(first + i) % t->n_remotes].addr;
        const struct table_owner *owner = table_owner_find(t, addr);

        if (owner != NULL && !owner->down)
            add_target(p, owner->node, (struct vxlan_target){ n->uplink, source, addr });
    }
}

/* Only a socket for all protocols sees frames before the bridge forwards them. It is bound after the
 * filter is attached, so that it queues no other frames. */
static int open_socket(struct vxlan_probe *p, const struct kern *k, struct sw_err *err)
{
    struct sock_filter only_arp[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_PROTOCOL)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ETH_P_ARP, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, sizeof(struct ether_arp)),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    const struct sock_fprog filter = { SW_ARRAY_LEN(only_arp), only_arp };
    const struct sockaddr_ll all = { .sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ALL) };
    int r = ns_enter(k->overlay, err);

    if (r < 0)
        return r;
    p->socket = socket(AF_PACKET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (p->socket < 0 ||
        setsockopt(p->socket, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter)) < 0 ||
        bind(p->socket, (const struct sockaddr *)&all, sizeof(all)) < 0)
        r = sw_err_errno(err, errno, "open a packet socket");
    ns_leave(k->home);
    return r;
}

int vxlan_probe_new(struct vxlan_probe **out, struct kern *k, struct sw_err *err)
{
    struct vxlan_probe *p = sw_calloc(1, sizeof(*p));
    const struct kern_net *n;
    int r = 0;

    p->socket = -1;
    for (size_t it = 0; (n = sw_map_next(&k->nets, &it)) != NULL;)
        add_network(p, k, n);
    if (p->n_peers > 0)
        r = open_socket(p, k, err);
    if (r < 0) {
        vxlan_probe_free(p);
        return r;
    }
    *out = p;
    return 0;
}

void vxlan_probe_free(struct vxlan_probe *p)
{
    if (p != NULL)
        sw_close_ptr(&p->socket);
    sw_free(p);
}

/* ---- probing ---- */

/* The request goes straight to the VXLAN device, because the bridge would answer it itself. */
static void send_request(int socket, const struct vxlan_target *t)
{
    const uint32_t source = htonl(t->source), addr = htonl(t->addr);
    struct ether_arp request = { .ea_hdr = { htons(ARPHRD_ETHER), htons(ETH_P_IP), ETH_ALEN,
                                             sizeof(addr), htons(ARPOP_REQUEST) } };
    struct sockaddr_ll to = { .sll_family = AF_PACKET,
                              .sll_protocol = htons(ETH_P_ARP),
                              .sll_ifindex = t->link,
                              .sll_halen = ETH_ALEN };

    link_mac_of(t->addr, to.sll_addr);
    link_mac_of(t->source, request.arp_sha);
    memcpy(request.arp_spa, &source, sizeof(source));
    memcpy(request.arp_tpa, &addr, sizeof(addr));
    (void)sendto(socket, &request, sizeof(request), 0, (const struct sockaddr *)&to, sizeof(to));
}

static void receive_reply(struct vxlan_probe *p)
{
    struct sockaddr_ll from = { 0 };
    socklen_t len = sizeof(from);
    struct ether_arp reply;
    uint32_t sender;

    if (recvfrom(p->socket, &reply, sizeof(reply), 0, (struct sockaddr *)&from, &len) !=
            (ssize_t)sizeof(reply) ||
        from.sll_pkttype == PACKET_OUTGOING || reply.arp_op != htons(ARPOP_REPLY))
        return;
    memcpy(&sender, reply.arp_spa, sizeof(sender));
    for (struct vxlan_peer *peer = p->peers; peer < p->peers + p->n_peers; peer++)
        for (size_t i = 0; i < peer->n_targets; i++)
            peer->answered |=
                peer->targets[i].link == from.sll_ifindex && peer->targets[i].addr == ntohl(sender);
}

static bool all_answered(const struct vxlan_probe *p)
{
    for (size_t i = 0; i < p->n_peers; i++)
        if (!p->peers[i].answered)
            return false;
    return true;
}

static void run_round(struct vxlan_probe *p)
{
    const int64_t end_ns = sw_mono_ns() + ROUND_MS * SW_NS_PER_MS;
    struct pollfd input = { .fd = p->socket, .events = POLLIN };
    int64_t left_ms;

    for (const struct vxlan_peer *peer = p->peers; peer < p->peers + p->n_peers; peer++)
        for (size_t i = 0; i < peer->n_targets && !peer->answered; i++)
            send_request(p->socket, &peer->targets[i]);
    while (!all_answered(p) && (left_ms = (end_ns - sw_mono_ns()) / SW_NS_PER_MS) > 0)
        if (poll(&input, 1, (int)left_ms) == 1)
            receive_reply(p);
}

void vxlan_probe_run(struct vxlan_probe *p)
{
    for (int round = 0; round < ROUNDS && !all_answered(p); round++)
        run_round(p);
    sw_close_ptr(&p->socket); /* here, because that waits for an RCU grace period */
}
