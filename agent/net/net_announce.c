/* SPDX-License-Identifier: Apache-2.0
 * net_announce.c - delays attaching a container to an unencrypted network until its nodes know it.
 *
 * A node drops VXLAN packets from an unknown node and cannot answer an unknown container. On
 * encrypted networks swarm-netd holds such frames (agent/net/netd/packet/hold.h), but the kernel has no
 * place for them. The leader therefore asks the networks' nodes to acknowledge their tables. */
#include "agent/net/net_priv.h"

#define ANNOUNCE_WAIT_MS 2000 /* one stalled node must not keep containers from starting */

/* Tasks on the ingress network only answer, and only after they are in all tables. */
static bool needs_announcement(const struct net_table *t)
{
    return t->msg->local == NULL && !t->msg->encrypted && !t->msg->ingress &&
           replica_count(t->replica, REPLICA_NODES) > 1;
}

static bool is_on(const struct net_attach *a, uint64_t network)
{
    for (size_t i = 0; a != NULL && i < a->n_attachments; i++)
        if (a->attachments[i].network == network)
            return true;
    return false;
}

static void announce(struct net *net, struct net_announcement *an, const struct net_attach *a,
                     const struct net_attach *before)
{
    uint64_t networks[NET_IFACE_MAX];
    size_t n = 0;

    for (size_t i = 0; i < a->n_attachments && n < NET_IFACE_MAX; i++) {
        const struct net_table *t = sw_map_get(&net->tables, a->attachments[i].network);

        if (t != NULL && needs_announcement(t) && !is_on(before, t->key))
            networks[n++] = t->key;
    }
    an->number = ++net->announcements;
    if (n > 0 && net->cb.announce != NULL && net->cb.announce(net->cb.arg, an->number, networks, n))
        an->until_ms = uv_now(net->loop) + ANNOUNCE_WAIT_MS;
}

bool net_announce_is_done(struct net *net, struct net_announcement *an, const struct net_attach *a,
                          const struct net_attach *before)
{
    if (an->number == 0)
        announce(net, an, a, before);
    return uv_now(net->loop) >= an->until_ms;
}

void net_announced(struct net *net, const uint64_t *numbers, size_t n)
{
    struct net_cont *c;

    for (size_t i = 0; i < n; i++)
        net_change_announced(net, numbers[i]);
    for (size_t it = 0; n > 0 && (c = sw_map_next(&net->conts, &it)) != NULL;) {
        for (size_t i = 0; c->state == CONT_WAITING && i < n; i++) {
            if (c->announcement.number != numbers[i])
                continue;
            c->announcement.until_ms = 0;
            net_cont_poll(net);
        }
    }
}
