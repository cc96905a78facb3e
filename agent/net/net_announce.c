/* SPDX-License-Identifier: Apache-2.0
 * net_announce.c - delays a new container until the other nodes of its unencrypted networks know it.
 *
 * A node drops VXLAN packets from an unknown node and cannot answer an unknown container. On
 * encrypted networks swarm-netd holds such frames (agent/netd/packet/hold.h), but the kernel has no
 * place for them. The leader therefore asks the networks' nodes to acknowledge their tables. */
#include "agent/net/net_priv.h"

#define ANNOUNCE_WAIT_MS 2000 /* one stalled node must not keep containers from starting */

/* Tasks on the ingress network only answer, and only after they are in all tables. */
static bool needs_announcement(const struct net_table *t)
{
    return t->msg->local == NULL && !t->msg->encrypted && !t->msg->ingress &&
           replica_count(t->replica, REPLICA_NODES) > 1;
}

static void announce(struct net_cont *c)
{
    struct net *net = c->net;
    uint64_t networks[NET_IFACE_MAX];
    size_t n = 0;

    for (size_t i = 0; i < c->a.n_attachments; i++)
        if (needs_announcement(sw_map_get(&net->tables, c->a.attachments[i].network)))
            networks[n++] = c->a.attachments[i].network;
    c->announcement = ++net->announcements;
    if (n > 0 && net->cb.announce != NULL &&
        net->cb.announce(net->cb.arg, c->announcement, networks, n))
        c->announced_ms = uv_now(net->loop) + ANNOUNCE_WAIT_MS;
}

bool net_announce_is_done(struct net_cont *c)
{
    if (c->announcement == 0 && !c->adopt)
        announce(c);
    return uv_now(c->net->loop) >= c->announced_ms;
}

void net_announced(struct net *net, const uint64_t *numbers, size_t n)
{
    struct net_cont *c;

    for (size_t it = 0; n > 0 && (c = sw_map_next(&net->conts, &it)) != NULL;) {
        for (size_t i = 0; c->state == CONT_WAITING && i < n; i++) {
            if (c->announcement != numbers[i])
                continue;
            c->announced_ms = 0;
            net_cont_poll(net);
        }
    }
}
