/* SPDX-License-Identifier: Apache-2.0
 * keyring_publish.c - keeps the workers' maps of peers and of receiving paths up to date. Only the
 * peers that have changed since the last table are visited. */
#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include "agent/net/netd/keyring_priv.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/io/hostport.h"

/* What one peer has in the maps. It never changes, because workers may be reading it. */
struct published {
    struct netd_garbage garbage;
    struct vtep_peer peer;
    size_t n_rx;
    struct {
        uint32_t index;
        uint64_t sa; /* the address of a path, which may have been retired since */
    } rx[];
};

void netd_peer_changed(struct netd_keyring *k, struct peer *p)
{
    if (sw_list_empty(&p->changed))
        sw_list_push_back(&k->changed, &p->changed);
}

bool netd_keyring_has_changes(const struct netd_keyring *k)
{
    return !sw_list_empty(&k->changed);
}

static void published_free(struct netd_garbage *g)
{
    sw_free(sw_container_of(g, struct published, garbage));
}

static void published_retire(struct netd_keyring *k, struct peer *p)
{
    struct published *old = sw_steal(p->published);

    if (old == NULL)
        return;
    old->garbage.free = published_free;
    k->hooks.retire(k->hooks.ctx, &old->garbage);
}

static void set_route(struct vtep_peer *peer, const struct path *path)
{
    const struct path_route *route = &path->current.route;
    struct sockaddr_storage sa;

    peer->from_data_port = route->way == PATH_DATA_PORT;
    peer->relay = route->relay;
    peer->limit = path->mtu.limit;
    if (route->addr.ip.len == 0)
        return;
    peer->addr_len = sw_ip_sockaddr(route->addr.ip, route->addr.port, &sa);
    memcpy(peer->addr, &sa, peer->addr_len);
}

static void add_rx(struct published *new, const struct vtep_rx_sa *sa)
{
    new->rx[new->n_rx].index = sa->secret.index;
    new->rx[new->n_rx++].sa = (uintptr_t)sa;
}

static struct published *published_new(struct peer *p)
{
    struct published *new;
    size_t n_rx = 0;

    sw_list_each(l, &p->pairs)
    {
        const struct pair *pair = sw_list_entry(l, struct pair, link);

        n_rx += pair->live ? pair->n_rx + 1 : 0;
    }
    new = sw_try_calloc(1, sizeof(*new) + n_rx * sizeof(new->rx[0]));
    if (new == NULL)
        return NULL;
    new->peer.node = p->node;
    new->peer.count = p->count;
    new->peer.tx = p->send != NULL ? p->send->tx : NULL;
    new->peer.echo = p->send != NULL ? &p->send->echo : NULL;
    set_route(&new->peer, &p->path);
    sw_list_each(l, &p->pairs)
    {
        const struct pair *pair = sw_list_entry(l, struct pair, link);

        for (unsigned i = 0; pair->live && i < pair->n_rx; i++)
            add_rx(new, pair->rx[i]);
        if (pair->live && pair->rx_control != NULL)
            add_rx(new, pair->rx_control);
    }
    return new;
}

/* @change is vtep_map_add() or vtep_map_remove(). */
static int change_maps(struct netd_keyring *k, const struct published *p,
                       int (*change)(struct vtep_map *m, uint64_t key, uint64_t value))
{
    int r = change(&k->peer_map, p->peer.node, (uintptr_t)&p->peer);

    for (size_t i = 0; r == 0 && i < p->n_rx; i++)
        r = change(&k->rx_map, p->rx[i].index, p->rx[i].sa);
    return r;
}

static int publish_peer(struct netd_keyring *k, struct peer *p)
{
    if (p->published != NULL && change_maps(k, p->published, vtep_map_remove) < 0)
        return -ENOMEM;
    published_retire(k, p);
    if (!p->present)
        return 0;
    p->published = published_new(p);
    return p->published != NULL ? change_maps(k, p->published, vtep_map_add) : -ENOMEM;
}

void netd_keyring_unpublish(struct netd_keyring *k)
{
    vtep_map_clear(&k->peer_map);
    vtep_map_clear(&k->rx_map);
    sw_list_each(l, &k->peers)
    {
        struct peer *p = sw_list_entry(l, struct peer, link);

        published_retire(k, p);
        netd_peer_changed(k, p);
    }
}

int netd_keyring_fill(struct netd_keyring *k, struct vtep_table *t)
{
    struct sw_list *l;

    while ((l = sw_list_pop_front(&k->changed)) != NULL) {
        struct peer *p = sw_list_entry(l, struct peer, changed);

        if (publish_peer(k, p) < 0) {
            netd_keyring_unpublish(k); /* the next call starts with empty maps */
            return -ENOMEM;
        }
        if (!p->present && sw_list_empty(&p->pairs))
            netd_peer_retire(k, p);
    }
    t->self = k->self;
    t->peers = vtep_map_share(&k->peer_map);
    t->rx = vtep_map_share(&k->rx_map);
    return 0;
}
