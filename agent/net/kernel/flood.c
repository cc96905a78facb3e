/* SPDX-License-Identifier: Apache-2.0
 * flood.c - multicast and broadcast between the nodes of an overlay network.
 *
 * The bridge floods such frames to its uplink, and the uplink sends a copy to each other node. A
 * bridge never sends a frame back to the port that it came from, and a network has one uplink, so
 * there are no loops. swarm-netd copies and limits the frames of encrypted networks. For a VXLAN
 * device the kernel does both, with the entries and rules that are made here.
 *
 * The ingress network does not flood frames to other nodes. */

#include "agent/net/kernel/kern_priv.h"
#include "common/base/alloc.h"
#include "common/log/log.h"

#define T "bridge swarm_flood "

/* No bridge tracks group membership, and overlays have no routers and no duplicate addresses. The
 * messages about those, which every starting container sends, therefore stay on the node. So do ARP
 * requests on unencrypted networks: the bridge answers those for other nodes' addresses. The
 * bridge's own MLD reports stay too; other nodes would reject their source. The rate is that of
 * agent/net/netd/packet/flood.h. */
static const char flood_rules[] =
    "add table " T "\ndelete table " T "\nadd table " T "\n"
    "add set " T "rates { type iface_index ; flags dynamic, timeout ; timeout 1m ; size 65535 ; }\n"
    "add chain " T "forward { type filter hook forward priority 0 ; }\n"
    "add chain " T "output { type filter hook output priority 0 ; }\n"
    "add rule " T "output ether daddr & 01:00:00:00:00:00 == 00:00:00:00:00:00 accept\n"
    "add rule " T "output oifname \"swT*\" drop\n"
    "add rule " T "output oifname \"swX*\" drop\n"
    "add rule " T "forward ether daddr & 01:00:00:00:00:00 == 00:00:00:00:00:00 accept\n"
    "add rule " T "forward oifname != \"swT*\" oifname != \"swX*\" accept\n"
    "add rule " T "forward ip protocol igmp drop\n"
    "add rule " T "forward ip6 saddr :: drop\n"
    "add rule " T "forward icmpv6 type { mld-listener-report, mld2-listener-report, "
    "mld-listener-done, nd-router-solicit } drop\n"
    "add rule " T "forward oifname \"swT*\" accept\n"
    "add rule " T "forward ether type arp drop\n"
    "add rule " T "forward update @rates { oif limit rate over 1000/second burst 1000 packets } "
    "counter drop\n";

static int flood_install(struct kern *k, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    sw_buf_puts(&b, flood_rules);
    return overlay_nft(k, &b, err);
}

enum link_port flood_prepare(struct kern *k, const struct table *t)
{
    struct sw_err err;

    if (t->ingress)
        return LINK_PORT_UPLINK;
    if (!k->has_flood_rules) {
        k->has_flood_rules = flood_install(k, &err) == 0;
        if (!k->has_flood_rules && !t->encrypted)
            log_warn("multicast stays on this node because it cannot be rate-limited network=%llu "
                     "error=%s",
                     (unsigned long long)t->key, err.msg);
    }
    if (t->encrypted)
        return LINK_PORT_FLOOD_ALL;
    return k->has_flood_rules ? LINK_PORT_FLOOD_MULTICAST : LINK_PORT_UPLINK;
}

/* ---- the default destinations of a VXLAN device ---------------------------------------------- */

struct flood_peer {
    size_t remotes; /* of the network, with this underlay address */
    struct sw_ip_text text;
};

static bool has_destinations(const struct table *t)
{
    return !t->encrypted && !t->ingress;
}

void flood_forget(struct kern_net *n)
{
    struct flood_peer *p;

    for (size_t it = 0; (p = sw_map_next(&n->flood_peers, &it)) != NULL;)
        sw_free(p);
    sw_map_fini(&n->flood_peers);
}

bool flood_has(const struct kern_net *n, struct sw_ip dst)
{
    return sw_strmap_get(&n->flood_peers, sw_ip_text(dst).s) != NULL;
}

void flood_add(struct kern *k, struct kern_net *n, const struct table *t)
{
    for (size_t i = 0; has_destinations(t) && i < t->n_remotes; i++) {
        struct flood_peer new = { 0, sw_ip_text(t->remotes[i].dst) };
        struct flood_peer *p = sw_strmap_get(&n->flood_peers, new.text.s);

        if (p == NULL) {
            p = sw_memdup(&new, sizeof(new));
            sw_strmap_set(&n->flood_peers, p->text.s, p);
            link_flood_put(&k->over, n->uplink, &t->remotes[i].dst);
        }
        p->remotes++;
    }
}

void flood_remove(struct kern *k, struct kern_net *n, const struct table *t)
{
    for (size_t i = 0; has_destinations(t) && i < t->n_remotes; i++) {
        struct flood_peer *p = sw_strmap_get(&n->flood_peers, sw_ip_text(t->remotes[i].dst).s);

        if (p == NULL || --p->remotes > 0)
            continue;
        link_flood_del(&k->over, n->uplink, &t->remotes[i].dst);
        sw_free(sw_strmap_del(&n->flood_peers, p->text.s));
    }
}
