/* SPDX-License-Identifier: Apache-2.0
 * overlay.c - one network in the overlay namespace: bridge, uplink, who is where.
 *
 * Every remote endpoint is one permanent neighbour of the bridge (ARP is answered from it) and one
 * static forwarding entry towards the uplink; with kernel VXLAN also one on the device. The bridge
 * gets its MAC when it is made: changing it later would flush the neighbours.
 *
 * VIPs and this node's endpoints are neighbors too, because the bridge routes the traffic of VIPs
 * (vip.c). The forwarding entry of a VIP is local, and attach.c adds those of containers.
 *
 * A MAC is derived from the IPv4 address (02:42 and its four bytes), so the two never disagree.
 *
 * The namespace is pinned by a bind mount at <state dir>/netns/overlay. That mount must be
 * visible in the mount namespace of the next swarmd. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/net/kernel/ip6.h"
#include "agent/net/kernel/kern_priv.h"
#include "agent/net/netd/netd_open.h"
#include "agent/net/netlink/nft.h"
#include "agent/net/netlink/ns.h"
#include "common/base/alloc.h"
#include "common/base/compare.h"
#include "common/log/log.h"

#define VXLAN_OVERHEAD_V4 50u
#define VXLAN_OVERHEAD_V6 70u
#define OVERLAY_MTU_MIN   576u

/* The thread is in the overlay namespace. A missing sysctl has nothing to turn off. */
static void bypass_br_netfilter(void)
{
    struct sw_err ignored;

    (void)ns_sysctl("net/bridge/bridge-nf-call-iptables", "0", &ignored);
    (void)ns_sysctl("net/bridge/bridge-nf-call-ip6tables", "0", &ignored);
    (void)ns_sysctl("net/bridge/bridge-nf-call-arptables", "0", &ignored);
}

void overlay_bypass_br_netfilter(struct kern *k)
{
    struct sw_err ignored;

    if (k->overlay < 0 || ns_enter(k->overlay, &ignored) < 0)
        return;
    bypass_br_netfilter();
    ns_leave(k->home);
}

int overlay_ns(struct kern *k, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf("%s/netns", k->state_dir);
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/netns/overlay", k->state_dir);
    bool made;
    int r;

    if (k->overlay >= 0)
        return 0;
    if (mkdir(dir, 0700) < 0 && errno != EEXIST)
        return sw_err_errno(err, errno, "create %s", dir);
    k->overlay = ns_open_pinned(path, k->home, &made, err);
    if (k->overlay < 0)
        return sw_err_wrap(err, "overlay namespace");
    r = ns_enter(k->overlay, err);
    if (r < 0)
        return r;
    k->has_flood_rules = false;
    r = nlk_open(&k->over, NETLINK_ROUTE, err);
    if (made) {
        ip6_disable("all");
        ip6_disable("default");
    }
    bypass_br_netfilter();
    k->overlay_nft = nft_open();
    ns_leave(k->home);
    return r;
}

int overlay_nft(struct kern *k, const struct sw_buf *text, struct sw_err *err)
{
    return kern_nft(k, k->overlay_nft, text, err);
}

/* -------------------------------------------------------------------------------------- links */

/* The largest packet that the data path carries without splitting it. */
static uint32_t unsplit_mtu(const struct kern *k, const struct table *t)
{
    bool v6 = k->data_addr.len == 16;
    uint32_t overhead = t->encrypted ? (v6 ? NETD_MTU_OVERHEAD_V6 : NETD_MTU_OVERHEAD_V4)
                                     : (v6 ? VXLAN_OVERHEAD_V6 : VXLAN_OVERHEAD_V4);

    return k->underlay_mtu > overhead + OVERLAY_MTU_MIN ? k->underlay_mtu - overhead
                                                        : OVERLAY_MTU_MIN;
}

static uint32_t overlay_mtu(const struct kern *k, const struct table *t)
{
    uint32_t fits = unsplit_mtu(k, t);

    /* IPv6 needs its minimum MTU even if swarm-netd must then split packets. The kernel's VXLAN
     * device would drop them. */
    if (t->subnet6.ip.len != 0 && t->encrypted)
        fits = SW_MAX(fits, IP6_MTU_MIN);
    return t->mtu != 0 ? t->mtu : fits;
}

uint32_t overlay_ingress_mtu4(const struct kern *k, const struct table *t)
{
    uint32_t fits = unsplit_mtu(k, t);

    return t->mtu == 0 && k->data_addr.len != 16 && fits < overlay_mtu(k, t) ? fits : 0;
}

/* On a local network, the gateway link has the gateway's MAC. In a /31 the subnet's first address
 * belongs to a host. */
uint32_t overlay_bridge_addr(const struct table *t)
{
    if (t->subnet_len >= 31)
        return 0;
    return t->gateway != 0 && t->local == NULL ? t->gateway : t->subnet;
}

int overlay_bridge(struct kern *k, struct kern_net *n, const struct table *t, struct sw_err *err)
{
    char name[NET_IFNAME_MAX];
    struct link_info l;
    uint8_t mac[6];
    int r;

    name_of_net(name, t->local != NULL ? 'b' : 'B', n->key);
    r = link_get(&k->over, name, &l, err);
    if (r == LINK_ABSENT) {
        link_mac_of(overlay_bridge_addr(t), mac);
        link_add_bridge(&k->over, name, mac, n->mtu);
        r = link_commit_new(&k->over, name, &l, err);
    } else if (r == 0 && l.mtu != n->mtu) {
        link_set_mtu(&k->over, l.index, n->mtu);
        r = nlk_commit(&k->over, err);
    }
    if (r == 0)
        n->bridge = l.index;
    return r;
}

/* The kernel accepts IPv6 neighbors only on an interface with IPv6. With a link-local address the
 * bridge would send redirects for the packets that it routes. */
static int overlay_bridge_ip6(struct kern *k, const struct kern_net *n, struct sw_err *err)
{
    char name[NET_IFNAME_MAX];
    int r = ns_enter(k->overlay, err);

    if (r < 0)
        return r;
    name_of_net(name, 'B', n->key);
    r = ns_sysctl(ns_conf("ipv6", name, "addr_gen_mode").s, "1", err);
    if (r == 0)
        r = ip6_enable(name, err);
    ns_leave(k->home);
    return r;
}

static int overlay_make_tap(struct kern *k, const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int queue = -1;
    int r = ns_enter(k->overlay, err);

    if (r < 0)
        return r;
    r = netd_tap_open(name, 1, &queue, err);
    ns_leave(k->home);
    return r;
}

static int overlay_make_uplink(struct kern *k, struct kern_net *n, const struct table *t,
                               const char *name, struct sw_err *err)
{
    struct link_vxlan v = { .name = name,
                            .ns = k->overlay,
                            .vni = t->vni,
                            .local = &k->data_addr,
                            .port = (uint16_t)(k->data_port + 1),
                            .mtu = n->mtu,
                            .low_ports = t->ingress }; /* see guard.c */

    if (t->encrypted)
        return overlay_make_tap(k, name, err);
    if (!k->data_addr_here)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "unencrypted networks need a data path address of this node");
    link_add_vxlan(&k->node, &v);
    return nlk_commit(&k->node, err);
}

static bool overlay_uplink_fits(const struct kern *k, const struct table *t,
                                const struct link_info *l)
{
    if (t->encrypted)
        return true;
    return l->vni == t->vni && l->vxlan_port == k->data_port + 1 &&
           l->vxlan_low_ports == t->ingress &&
           memcmp(l->vxlan_local, k->data_addr.b, k->data_addr.len) == 0;
}

static int overlay_remove_link(struct kern *k, char kind, uint64_t key, struct sw_err *err)
{
    char name[NET_IFNAME_MAX];

    name_of_net(name, kind, key);
    return link_remove(&k->over, name, err);
}

static int overlay_uplink(struct kern *k, struct kern_net *n, const struct table *t,
                          struct sw_err *err)
{
    char name[NET_IFNAME_MAX];
    enum link_port port;
    struct link_info l;
    int r = overlay_remove_link(k, t->encrypted ? 'X' : 'T', n->key, err); /* switched */

    if (r < 0)
        return r;
    name_of_net(name, t->encrypted ? 'T' : 'X', n->key);
    r = link_get(&k->over, name, &l, err);
    if (r == 0 && !overlay_uplink_fits(k, t, &l)) {
        link_del(&k->over, l.index);
        r = nlk_commit(&k->over, err);
        if (r == 0)
            r = LINK_ABSENT;
    }
    if (r == LINK_ABSENT) {
        r = overlay_make_uplink(k, n, t, name, err);
        if (r == 0)
            r = link_find(&k->over, name, &l, err);
        if (r == 0 && !t->encrypted)
            failclosed_link(k, l.index, FAILCLOSED_FROM_VXLAN);
    }
    if (r < 0)
        return sw_err_wrap(err, "uplink");
    port = flood_prepare(k, t);
    if (l.mtu != n->mtu)
        link_set_mtu(&k->over, l.index, n->mtu);
    if (l.master != n->bridge)
        link_set_master(&k->over, l.index, n->bridge);
    link_set_port(&k->over, l.index, port);
    if (!(l.flags & IFF_UP))
        link_up(&k->over, l.index);
    n->uplink = l.index;
    return nlk_commit(&k->over, err);
}

/* ------------------------------------------------------------------------------------ entries */

/* What one network has in the kernel, while it is compared with what it shall have. */
struct overlay_scan {
    const struct table *t;
    unsigned char *seen; /* per remote: bits of SCAN_* */
    struct sw_buf gone;  /* struct overlay_gone: not to be changed while the dump is read */
};
enum { SCAN_NEIGH = 1, SCAN_FDB = 2, SCAN_DST = 4, SCAN_FLOOD = 8 };

struct overlay_gone {
    uint32_t addr;
    int what; /* SCAN_* */
    struct sw_ip dst;
};

/* Return: the index of the remote with @addr, or -1. */
static long overlay_find(const struct table *t, uint32_t addr)
{
    const struct table_remote *m =
        bsearch(&addr, t->remotes, t->n_remotes, sizeof(*m), sw_compare_u32);

    return m != NULL ? m - t->remotes : -1;
}

static void overlay_scan_neigh(void *arg, uint32_t addr, bool usable)
{
    struct overlay_scan *s = arg;
    struct overlay_gone gone = { addr, SCAN_NEIGH, { 0 } };
    long at = overlay_find(s->t, addr);

    if (at < 0 && table_resident_find(s->t, addr) == NULL)
        sw_buf_add(&s->gone, &gone, sizeof(gone));
    else if (at >= 0 && usable)
        s->seen[at] |= SCAN_NEIGH;
}

static void overlay_scan_fdb(void *arg, uint32_t addr, const struct sw_ip *dst, bool local)
{
    struct overlay_scan *s = arg;
    const struct table_resident *resident = table_resident_find(s->t, addr);
    struct overlay_gone gone = { addr, dst != NULL ? SCAN_DST : SCAN_FDB, { 0 } };
    long at = overlay_find(s->t, addr);

    if (local && resident != NULL && resident->vip)
        return;
    if (dst != NULL)
        gone.dst = *dst;
    if (at < 0 || local)
        sw_buf_add(&s->gone, &gone, sizeof(gone));
    else if (dst == NULL)
        s->seen[at] |= SCAN_FDB;
    else if (sw_ip_equal(*dst, s->t->remotes[at].dst))
        s->seen[at] |= SCAN_DST;
}

/* Whether the destination is still wanted is decided in overlay_scan_apply(). */
static void overlay_scan_flood(void *arg, const struct sw_ip *dst)
{
    struct overlay_scan *s = arg;
    struct overlay_gone gone = { 0, SCAN_FLOOD, *dst };

    sw_buf_add(&s->gone, &gone, sizeof(gone));
}

/* The bridge answers neighbor solicitations from these entries, as it answers ARP. */
static void overlay_neigh6(struct kern *k, const struct kern_net *n, const struct table *t,
                           struct sw_ip ip, uint32_t addr, bool put)
{
    uint8_t mac[6];

    if (ip.len == 0 || !ip6_is_usable(k, t, n->mtu))
        return;
    link_mac_of(addr, mac);
    link_neigh_set(&k->over, n->bridge, ip, put ? mac : NULL);
}

static void overlay_resident(struct kern *k, const struct kern_net *n, const struct table *t,
                             const struct table_resident *m, bool put)
{
    overlay_neighbor(k, n, t, m->addr, put);
    overlay_neigh6(k, n, t, m->vip6, m->addr, put);
    if (m->vip && put)
        link_fdb_local(&k->over, n->uplink, m->addr);
    else if (m->vip)
        link_fdb_del(&k->over, n->uplink, m->addr, NULL);
}

/* Put or delete the entries of the residents of @t that @other, which may be NULL, does not have. */
static void overlay_residents(struct kern *k, const struct kern_net *n, const struct table *t,
                              const struct table *other, bool put)
{
    for (size_t i = 0; i < t->n_residents; i++) {
        const struct table_resident *m = &t->residents[i];
        const struct table_resident *o = other != NULL ? table_resident_find(other, m->addr) : NULL;

        if (o == NULL || o->vip != m->vip || !sw_ip_equal(o->vip6, m->vip6))
            overlay_resident(k, n, t, m, put);
    }
}

/* IPv6 neighbors are not dumped. They are all written again, and deleted with their IPv4 ones. */
static void overlay_scan_apply(struct kern *k, struct kern_net *n, const struct overlay_scan *s)
{
    unsigned want = SCAN_NEIGH | SCAN_FDB | (s->t->encrypted ? 0 : SCAN_DST);
    const struct overlay_gone *gone = (const void *)s->gone.data;

    for (size_t i = 0; i < s->gone.len / sizeof(*gone); i++) {
        if (gone[i].what == SCAN_NEIGH) {
            overlay_neighbor(k, n, s->t, gone[i].addr, false);
        } else if (gone[i].what != SCAN_FLOOD) {
            link_fdb_del(&k->over, n->uplink, gone[i].addr,
                         gone[i].what == SCAN_DST ? &gone[i].dst : NULL);
        } else if (!flood_has(n, gone[i].dst)) {
            link_flood_del(&k->over, n->uplink, &gone[i].dst);
        }
    }
    for (size_t i = 0; i < s->t->n_remotes; i++) {
        const struct table_remote *m = &s->t->remotes[i];

        if ((s->seen[i] & want) != want) {
            link_neigh_put(&k->over, n->bridge, m->addr);
            link_fdb_put(&k->over, n->uplink, m->addr, s->t->encrypted ? NULL : &m->dst);
        }
        overlay_neigh6(k, n, s->t, table_ip6(s->t, m->addr), m->addr, true);
    }
    overlay_residents(k, n, s->t, NULL, true);
}

void overlay_neighbor(struct kern *k, const struct kern_net *n, const struct table *t,
                      uint32_t addr, bool put)
{
    if (put)
        link_neigh_put(&k->over, n->bridge, addr);
    else
        link_neigh_set(&k->over, n->bridge, sw_ip4(addr), NULL);
    overlay_neigh6(k, n, t, table_ip6(t, addr), addr, put);
}

static void overlay_entry(struct kern *k, struct kern_net *n, const struct table *t,
                          const struct table_remote *m, bool put)
{
    const struct sw_ip *dst = t->encrypted ? NULL : &m->dst;

    overlay_neighbor(k, n, t, m->addr, put);
    (put ? link_fdb_put : link_fdb_del)(&k->over, n->uplink, m->addr, dst);
}

/* Compare all entries of the network with a dump of the kernel's. */
static int overlay_entries_all(struct kern *k, struct kern_net *n, struct sw_err *err)
{
    SW_CLEANUP(table_free_ptr) struct table *all = table_index_view(n->index, TABLE_REMOTES);
    SW_CLEANUP(sw_free_ptr) unsigned char *seen = sw_calloc(all->n_remotes + 1, 1);
    struct overlay_scan s = { all, seen, SW_BUF_INIT };
    struct link_entries e = { &s, overlay_scan_neigh, overlay_scan_fdb, overlay_scan_flood };
    int r = link_entries_list(&k->over, n->bridge, n->uplink, &e, err);

    if (r == 0 && sw_buf_failed(&s.gone))
        r = sw_err_set(err, -ENOMEM, "forwarding entries");
    if (r == 0) {
        flood_forget(n);
        flood_add(k, n, all);
        overlay_scan_apply(k, n, &s);
        r = nlk_commit(&k->over, err);
    }
    sw_buf_fini(&s.gone);
    return r == 0 ? refuse_restore(k, n, all, err) : r;
}

static int overlay_entries_diff(struct kern *k, struct kern_net *n, const struct table *old,
                                const struct table *new, struct sw_err *err)
{
    size_t i = 0;
    size_t j = 0;

    flood_add(k, n, new);
    flood_remove(k, n, old);
    overlay_residents(k, n, old, new, false);
    while (i < old->n_remotes || j < new->n_remotes) {
        const struct table_remote *o = &old->remotes[i];
        const struct table_remote *w = &new->remotes[j];

        if (j == new->n_remotes || (i < old->n_remotes && o->addr < w->addr)) {
            overlay_entry(k, n, old, o, false);
            i++;
        } else if (i == old->n_remotes || w->addr < o->addr) {
            overlay_entry(k, n, new, w, true);
            j++;
        } else {
            if (!sw_ip_equal(o->dst, w->dst))
                overlay_entry(k, n, new, w, true);
            i++;
            j++;
        }
    }
    overlay_residents(k, n, new, old, true);
    return nlk_commit(&k->over, err);
}

/* -------------------------------------------------------------------------------------- whole */

void overlay_own_mac(struct kern *k, const struct kern_port *p)
{
    static const uint8_t none[6];

    if (p->net->t->local != NULL || memcmp(p->mac, none, sizeof(none)) == 0)
        return;
    link_neigh_set(&k->over, p->net->bridge, sw_ip4(p->addr), p->mac);
    if (p->addr6.len != 0)
        link_neigh_set(&k->over, p->net->bridge, p->addr6, p->mac);
}

/* Call after entries of residents were written, because those have the derived MAC. */
static void overlay_own_macs(struct kern *k, const struct kern_net *n)
{
    const struct kern_cont *c;

    for (size_t it = 0; (c = sw_map_next(&k->conts, &it)) != NULL;)
        for (size_t i = 0; i < c->n_ports; i++)
            if (c->ports[i].net == n)
                overlay_own_mac(k, &c->ports[i]);
}

/* Attached containers keep their MTU if that of the underlay turns out to be smaller. The bridge would drop
 * their largest packets, whereas swarm-netd splits them. */
static uint32_t links_mtu(const struct kern *k, const struct kern_net *n, const struct table *t)
{
    const bool keeps = n->users > 0 && t->encrypted && n->t != NULL && n->t->encrypted;

    return SW_MAX(overlay_mtu(k, t), keeps ? n->mtu : 0);
}

static bool overlay_links_changed(const struct kern *k, const struct kern_net *n,
                                  const struct table *t)
{
    return n->dirty || n->t == NULL || n->t->encrypted != t->encrypted || n->t->vni != t->vni ||
           n->mtu != links_mtu(k, n, t) || n->port != k->data_port ||
           !sw_ip_equal(n->local, k->data_addr);
}

int overlay_apply(struct kern *k, struct kern_net *n, const struct table *old,
                  const struct table *t, struct sw_err *err)
{
    bool anew = old == NULL || overlay_links_changed(k, n, t);
    int r = overlay_ns(k, err);

    if (r == 0 && anew) {
        n->dirty = true;
        n->mtu = links_mtu(k, n, t);
        n->local = k->data_addr;
        n->port = k->data_port;
        r = overlay_bridge(k, n, t, err);
        if (r == 0 && ip6_is_usable(k, t, n->mtu))
            r = overlay_bridge_ip6(k, n, err);
        if (r == 0)
            r = overlay_uplink(k, n, t, err);
    }
    if (r == 0)
        r = anew ? overlay_entries_all(k, n, err) : overlay_entries_diff(k, n, old, t, err);
    if (r == 0 && (anew || t->n_residents > 0))
        overlay_own_macs(k, n);
    if (r == 0)
        r = refuse_apply(k, n, old, t, err);
    n->dirty = r < 0;
    return r < 0 ? sw_err_wrap(err, "overlay network %llu", (unsigned long long)n->key) : 0;
}

void overlay_cut(struct kern *k, const struct table *t)
{
    struct kern_net *n = kern_net_find(k, t->key);
    struct sw_err err;

    if (t->local != NULL)
        return;
    if (overlay_ns(k, &err) < 0 || overlay_remove_link(k, 'X', t->key, &err) < 0)
        log_error("unencrypted network accepts VXLAN packets from any host network=%llu error=%s",
                  (unsigned long long)t->key, err.msg);
    if (n != NULL)
        n->dirty = true;
}

void overlay_delete(struct kern *k, struct kern_net *n)
{
    struct sw_err err;

    if (k->overlay < 0)
        return;
    vip_remove_network(k, n);
    if (n->refuse.port != 0)
        refuse_delete_rules(k, n->key);
    for (const char *kind = n->t != NULL && n->t->local != NULL ? "lb" : "RQTXB"; *kind != '\0';
         kind++)
        if (overlay_remove_link(k, *kind, n->key, &err) < 0)
            log_warn("link of network not removed network=%llu error=%s",
                     (unsigned long long)n->key, err.msg);
    n->bridge = n->uplink = 0;
}
