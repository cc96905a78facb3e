/* SPDX-License-Identifier: Apache-2.0
 * refuse.c - answers the packets for an overlay's dead addresses with a TCP reset or an ICMP error.
 *
 * An address is dead if it has left the table, or if its node is lost: declared down by the managers
 * and unreachable from this node. Its neighbor entry stays, and its FDB entry leads to the refusing
 * port. That is a veth pair whose other end has an nftables chain that rejects everything.
 * The answer takes the path of a real one, so it works through any DNAT, and without swarmd.
 *
 * The port is created when a network first needs it. It also sends the probes of reset.c. */
#include <errno.h>
#include <inttypes.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <sys/socket.h>

#include "agent/net/kernel/kern_priv.h"
#include "agent/net/netlink/ns.h"
#include "common/base/alloc.h"
#include "common/log/log.h"

#define REFUSE_TABLE "netdev swarm_refuse_%" PRIu64
/* Addresses that have left a network's table. Connections to older ones fail when ARP times out. */
#define REFUSE_GONE_MAX 1024

struct refused {
    struct sw_list link; /* in kern_refuse.gone, unless the address belongs to a lost node */
    uint32_t addr;
};

/* ---- the port -------------------------------------------------------------------------------- */

static void delete_table(struct sw_buf *b, uint64_t key)
{
    sw_buf_printf(b, "add table " REFUSE_TABLE "\ndelete table " REFUSE_TABLE "\n", key, key);
}

/* A SYN-ACK is dropped, because it may be for a new container that has reused the address and is not
 * in this node's table yet. */
static void refuse_rules(struct sw_buf *b, const char *table)
{
    sw_buf_printf(b,
                  "add rule %s refuse tcp flags & (syn | ack) == syn | ack drop\n"
                  "add rule %s refuse meta l4proto tcp reject with tcp reset\n"
                  "add rule %s refuse meta l4proto udp reject with icmpx type port-unreachable\n"
                  "add rule %s refuse reject with icmpx type host-unreachable\n"
                  "add rule %s refuse drop\n",
                  table, table, table, table, table);
}

static int reject_at_ingress(struct kern *k, uint64_t key, const struct link_info *peer,
                             struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *table = sw_asprintf(REFUSE_TABLE, key);

    delete_table(&b, key);
    sw_buf_printf(&b,
                  "add table %s\n"
                  "add chain %s refuse { type filter hook ingress device \"%s\" priority 0 ; }\n",
                  table, table, peer->name);
    refuse_rules(&b, table);
    return overlay_nft(k, &b, err);
}

/* For kernels without CONFIG_NFT_REJECT_NETDEV, such as Debian 12's. The bridge family sees only
 * bridge ports, so @peer gets a bridge of its own. All networks share the table, because every
 * bridged frame passes it. */
static int reject_at_bridge(struct kern *k, uint64_t key, const struct link_info *peer,
                            struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    char name[NET_IFNAME_MAX];
    struct link_info bridge;
    uint8_t mac[6];
    int r;

    sw_buf_puts(&b, "add table bridge swarm_refuse\n"
                    "delete table bridge swarm_refuse\n"
                    "add table bridge swarm_refuse\n"
                    "add chain bridge swarm_refuse refuse\n"
                    "add chain bridge swarm_refuse prerouting "
                    "{ type filter hook prerouting priority -400 ; }\n"
                    "add rule bridge swarm_refuse prerouting iifname \"swr*\" goto refuse\n");
    refuse_rules(&b, "bridge swarm_refuse");
    if (overlay_nft(k, &b, err) < 0)
        return err->code;
    name_of_net(name, 'Q', key);
    r = link_get(&k->over, name, &bridge, err);
    if (r == LINK_ABSENT) {
        link_mac_of(0, mac);
        link_add_bridge(&k->over, name, mac, ETH_DATA_LEN);
        r = link_commit_new(&k->over, name, &bridge, err);
    }
    if (r < 0)
        return r;
    link_set_master(&k->over, peer->index, bridge.index);
    return nlk_commit(&k->over, err);
}

static int find_links(struct kern *k, uint64_t key, struct link_info *port, struct link_info *peer,
                      struct sw_err *err)
{
    char name[NET_IFNAME_MAX];
    int r;

    name_of_net(name, 'R', key);
    r = link_get(&k->over, name, port, err);
    name_of_net(name, 'r', key);
    return r == 0 ? link_get(&k->over, name, peer, err) : r;
}

/* Return: 0; LINK_ABSENT if there is no port and @create is false; a negative code. */
static int open_port(struct kern *k, struct kern_net *n, bool create, struct sw_err *err)
{
    struct link_info port;
    struct link_info peer;
    int r = n->refuse.port == 0 ? find_links(k, n->key, &port, &peer, err) : 0;

    if (n->refuse.port != 0)
        return 0;
    if (r == LINK_ABSENT && create) {
        const struct link_veth v = {
            .name = port.name, .mtu = ETH_MAX_MTU, .peer_name = peer.name, .peer_ns = -1
        };

        name_of_net(port.name, 'R', n->key);
        name_of_net(peer.name, 'r', n->key);
        link_add_veth(&k->over, &v);
        r = nlk_commit(&k->over, err);
        if (r == 0)
            r = find_links(k, n->key, &port, &peer, err);
        if (r == LINK_ABSENT)
            r = sw_err_set(err, -EIO, "the port has vanished");
    }
    if (r != 0)
        return r;
    link_set_master(&k->over, port.index, n->bridge);
    link_set_port(&k->over, port.index, LINK_PORT_UPLINK);
    link_up(&k->over, peer.index);
    if (nlk_commit(&k->over, err) < 0 || (reject_at_ingress(k, n->key, &peer, err) < 0 &&
                                          reject_at_bridge(k, n->key, &peer, err) < 0))
        return err->code;
    link_settle(&k->over, port.name);
    link_settle(&k->over, peer.name);
    n->refuse.port = port.index;
    n->refuse.peer = peer.index;
    return 0;
}

/* The network works without the port, so a failure is only logged, and only the first one. */
static bool has_port(struct kern *k, struct kern_net *n, bool create)
{
    struct sw_err err;
    int r = n->refuse.failed ? LINK_ABSENT : open_port(k, n, create, &err);

    if (r < 0) {
        log_warn("connections to ended tasks will not be reset network=%" PRIu64 " error=%s",
                 n->key, err.msg);
        n->refuse.failed = true;
    }
    return r == 0;
}

/* The socket receives nothing, because its protocol is 0. */
static int open_socket(struct kern *k)
{
    struct sw_err err;

    if (k->probe_socket < 0 && ns_enter(k->overlay, &err) == 0) {
        k->probe_socket = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        ns_leave(k->home);
    }
    return k->probe_socket;
}

bool refuse_send_probe(struct kern *k, const struct kern_net *n, const struct tcp_probe *p)
{
    const struct sockaddr_ll to = { .sll_family = AF_PACKET,
                                    .sll_protocol = htons(p->to.len == 4 ? ETH_P_IP : ETH_P_IPV6),
                                    .sll_ifindex = n->refuse.peer };
    uint8_t frame[TCP_PROBE_MAX];
    size_t len = tcp_probe_frame(p, frame);

    return n->refuse.peer != 0 && open_socket(k) >= 0 &&
           sendto(k->probe_socket, frame, len, 0, (const struct sockaddr *)&to, sizeof(to)) > 0;
}

bool refuse_can_probe(struct kern *k, struct kern_net *n)
{
    return has_port(k, n, true);
}

/* ---- addresses ------------------------------------------------------------------------------- */

static void forget(struct kern_refuse *r, struct refused *e)
{
    r->n_gone -= !sw_list_empty(&e->link);
    sw_list_del(&e->link);
    sw_free(sw_map_del(&r->addrs, e->addr));
}

/* Return: the entry, which is in no list; NULL without a port. */
static struct refused *add(struct kern *k, struct kern_net *n, uint32_t addr)
{
    struct refused *e = sw_map_get(&n->refuse.addrs, addr);

    if (e != NULL)
        forget(&n->refuse, e);
    if (!has_port(k, n, true))
        return NULL;
    e = sw_calloc(1, sizeof(*e));
    sw_map_set(&n->refuse.addrs, addr, e);
    e->addr = addr;
    sw_list_init(&e->link);
    return e;
}

static void refuse_gone(struct kern *k, struct kern_net *n, const struct table *t, uint32_t addr)
{
    struct kern_refuse *r = &n->refuse;
    struct refused *e = add(k, n, addr);

    if (e == NULL)
        return;
    sw_list_push_back(&r->gone, &e->link);
    overlay_neighbor(k, n, t, addr, true);
    link_fdb_add(&k->over, r->port, addr); /* a local container that still has it keeps it */
    if (++r->n_gone <= REFUSE_GONE_MAX)
        return;
    e = sw_list_entry(r->gone.next, struct refused, link);
    link_fdb_del(&k->over, r->port, e->addr, NULL);
    overlay_neighbor(k, n, t, e->addr, false);
    forget(r, e);
}

static bool is_lost(const struct kern *k, const struct table_owner *o)
{
    return o->down && o->node != k->node_key && sw_map_get(&k->unreachable, o->node) != NULL;
}

static void refuse_lost(struct kern *k, struct kern_net *n, const struct table *t, uint32_t addr)
{
    const struct refused *e = sw_map_get(&n->refuse.addrs, addr);

    if (e == NULL || !sw_list_empty(&e->link))
        reset_schedule(k, n, RESET_LOST, addr);
    if (add(k, n, addr) == NULL)
        return;
    overlay_neighbor(k, n, t, addr, true);
    link_fdb_put(&k->over, n->refuse.port, addr, NULL);
}

/* @addr is in use. It keeps its neighbor entry, except on the ingress network, where only remote
 * addresses have one. */
static void stop_refusing(struct kern *k, struct kern_net *n, const struct table *t, uint32_t addr,
                          bool is_remote)
{
    struct refused *e = sw_map_get(&n->refuse.addrs, addr);

    if (e == NULL)
        return;
    if (sw_list_empty(&e->link) && is_remote)
        link_fdb_put(&k->over, n->uplink, addr, NULL);
    else
        link_fdb_del(&k->over, n->refuse.port, addr, NULL);
    if (t->ingress && !is_remote)
        overlay_neighbor(k, n, t, addr, false);
    forget(&n->refuse, e);
}

int refuse_apply(struct kern *k, struct kern_net *n, const struct table *old, const struct table *t,
                 struct sw_err *err)
{
    for (size_t i = 0; old != NULL && i < old->n_owners; i++) {
        const struct table_owner *o = &old->owners[i];

        if (table_owner_find(t, o->addr) != NULL)
            continue;
        /* If its node has failed but was not lost yet, nobody has closed its connections. */
        if (!refuse_has(n, o->addr) && (o->down || sw_map_get(&k->silent, o->node) != NULL))
            reset_schedule(k, n, RESET_LOST, o->addr);
        refuse_gone(k, n, t, o->addr);
    }
    for (size_t i = 0; old != NULL && i < old->n_residents; i++) {
        const struct table_resident *was = &old->residents[i];

        if (was->vip && table_resident_find(t, was->addr) == NULL &&
            table_owner_find(t, was->addr) == NULL)
            refuse_gone(k, n, t, was->addr);
    }
    for (size_t i = 0; i < t->n_owners; i++) {
        if (is_lost(k, &t->owners[i]))
            refuse_lost(k, n, t, t->owners[i].addr);
        else
            stop_refusing(k, n, t, t->owners[i].addr, t->owners[i].node != k->node_key);
    }
    for (size_t i = 0; i < t->n_services; i++)
        stop_refusing(k, n, t, t->services[i].vip, false);
    return nlk_commit(&k->over, err);
}

/* ---- after a restart or a repair ------------------------------------------------------------- */

static void collect_fdb(void *arg, uint32_t addr, const struct sw_ip *dst, bool local)
{
    (void)dst;
    (void)local;
    sw_buf_add(arg, &addr, sizeof(addr));
}

int refuse_restore(struct kern *k, struct kern_net *n, const struct table *all, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf found = SW_BUF_INIT;
    const struct link_entries entries = { .arg = &found, .fdb = collect_fdb };
    const uint32_t *addrs;

    refuse_forget(n);
    if (has_port(k, n, false) &&
        link_entries_list(&k->over, n->bridge, n->refuse.port, &entries, err) < 0)
        return err->code;
    addrs = (const void *)found.data;
    for (size_t i = 0; i < found.len / sizeof(*addrs); i++) {
        if (table_owner_find(all, addrs[i]) != NULL)
            link_fdb_del(&k->over, n->refuse.port, addrs[i], NULL);
        else
            refuse_gone(k, n, all, addrs[i]);
    }
    return refuse_apply(k, n, NULL, all, err);
}

bool refuse_has(const struct kern_net *n, uint32_t addr)
{
    return sw_map_get(&n->refuse.addrs, addr) != NULL;
}

void refuse_forget(struct kern_net *n)
{
    struct refused *e;

    for (size_t it = 0; (e = sw_map_next(&n->refuse.addrs, &it)) != NULL;)
        sw_free(e);
    sw_map_fini(&n->refuse.addrs);
    n->refuse = (struct kern_refuse){ 0 };
    sw_list_init(&n->refuse.gone);
}

void refuse_delete_rules(struct kern *k, uint64_t key)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    struct sw_err err;

    delete_table(&b, key);
    if (overlay_nft(k, &b, &err) < 0)
        log_warn("cannot remove the rules of a network error=%s", err.msg);
}
