/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/netd/keyring.h"

#include <assert.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/net/netd/keyring_priv.h"
#include "agent/net/netd/packet/keymem.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/crypto/secret.h"
#include "proto/network_diff.h"

int netd_keyring_new(struct netd_keyring **out, unsigned workers,
                     const struct netd_keyring_hooks *hooks, struct sw_err *err)
{
    struct netd_keyring *k = sw_try_calloc(1, sizeof(*k));

    assert(workers >= 1 && workers <= VTEP_WORKERS);
    if (k == NULL)
        return sw_err_set(err, -ENOMEM, "keyring");
    k->workers = workers;
    k->hooks = *hooks;
    sw_list_init(&k->peers);
    sw_list_init(&k->changed);
    sw_list_init(&k->busy);
    *out = k;
    return 0;
}

/* --------------------------------------------------------------------------------------- epochs */

struct epoch *netd_epoch_find(struct netd_keyring *k, uint64_t number)
{
    for (size_t i = 0; i < k->n_epochs; i++) {
        if (k->epochs[i].number == number)
            return &k->epochs[i];
    }
    return NULL;
}

static void epoch_erase(struct netd_keyring *k, struct epoch *e)
{
    sw_list_each(l, &k->peers)
    {
        netd_peer_drop_epoch(k, sw_list_entry(l, struct peer, link), e->number);
    }
    keymem_put(e->key);
    keymem_put(e->secret);
    k->n_epochs--;
    memmove(e, e + 1, (size_t)(k->epochs + k->n_epochs - e) * sizeof(*e));
}

/* Room for one more: the oldest one that managers no more list goes before its time. */
static int epoch_room(struct netd_keyring *k, struct sw_err *err)
{
    if (k->n_epochs < NETD_EPOCHS_MAX)
        return 0;
    for (size_t i = 0; i < k->n_epochs; i++) {
        if (k->epochs[i].secret == NULL) {
            epoch_erase(k, &k->epochs[i]);
            return 0;
        }
    }
    return sw_err_set(err, SW_E_EXHAUSTED, "%u epochs of data keys are all in use",
                      NETD_EPOCHS_MAX);
}

int netd_keyring_make(struct netd_keyring *k, uint64_t number, uint8_t start_key[SW_KEY_BYTES],
                      struct sw_err *err)
{
    struct epoch *e = netd_epoch_find(k, number);
    struct sw_dh_key *key;
    size_t at;
    int r;

    if (e != NULL) {
        memcpy(start_key, e->key->public_key, SW_KEY_BYTES);
        return 0;
    }
    r = epoch_room(k, err);
    if (r < 0)
        return r;
    key = keymem_get();
    if (key == NULL)
        return sw_err_set(err, -ENOMEM, "data key");
    sw_dh_key_make(key);
    for (at = k->n_epochs; at > 0 && k->epochs[at - 1].number > number; at--)
        k->epochs[at] = k->epochs[at - 1];
    k->epochs[at] = (struct epoch){ .number = number, .key = key };
    k->n_epochs++;
    memcpy(start_key, key->public_key, SW_KEY_BYTES);
    return 0;
}

size_t netd_keyring_epochs(const struct netd_keyring *k, struct netd_epoch_key out[NETD_EPOCHS_MAX])
{
    for (size_t i = 0; i < k->n_epochs; i++) {
        out[i].epoch = k->epochs[i].number;
        memcpy(out[i].start_key, k->epochs[i].key->public_key, SW_KEY_BYTES);
    }
    return k->n_epochs;
}

bool netd_keyring_expire(struct netd_keyring *k, int64_t now_ms)
{
    bool any = false;

    for (size_t i = k->n_epochs; i-- > 0;) {
        if (k->epochs[i].drop_at_ms != 0 && k->epochs[i].drop_at_ms <= now_ms) {
            epoch_erase(k, &k->epochs[i]);
            any = true;
        }
    }
    return any;
}

/* Return: 32 bytes, borrowed from @m; NULL if the epoch is not listed. */
static const uint8_t *epoch_secret(const Swarm__V1__DataPlaneKeys *m, uint64_t epoch)
{
    for (size_t i = 0; i < m->n_epochs; i++) {
        if (m->epochs[i]->epoch == epoch)
            return m->epochs[i]->secret.data;
    }
    return NULL;
}

static int epochs_list(struct netd_keyring *k, const Swarm__V1__DataPlaneKeys *m, int64_t now_ms)
{
    uint64_t newest = 0;

    for (size_t i = 0; i < m->n_epochs; i++)
        newest = SW_MAX(newest, m->epochs[i]->epoch);
    for (size_t i = 0; i < k->n_epochs; i++) {
        struct epoch *e = &k->epochs[i];
        const uint8_t *secret = epoch_secret(m, e->number);

        if (secret == NULL)
            keymem_put(sw_steal(e->secret));
        else if (e->secret == NULL && (e->secret = keymem_get()) == NULL)
            return -ENOMEM;
        else
            memcpy(e->secret, secret, SW_KEY_BYTES);
        if (secret != NULL || e->number > newest) /* just made: managers do not know it yet */
            e->drop_at_ms = 0;
        else if (e->drop_at_ms == 0)
            e->drop_at_ms = now_ms + NETD_EPOCH_GRACE_MS;
    }
    return 0;
}

/* ---------------------------------------------------------------------------------------- peers */

static int peers_check(const struct netd_keyring *k, const Swarm__V1__NetdChangePeers *m,
                       struct sw_err *err)
{
    const Swarm__V1__DataPlaneKeysDiff *d = m->diff;

    if (m->node == 0 || m->node_id.len != SW_ID_BYTES || d == NULL)
        return sw_err_set(err, SW_E_INVALID, "peers without this node's identity");
    if (d->complete != (d->settings != NULL))
        return sw_err_set(err, SW_E_INVALID, "epochs belong in the first piece of a complete copy");
    for (size_t i = 0; d->complete && i < d->settings->n_epochs; i++) {
        const Swarm__V1__EpochSecret *e = d->settings->epochs[i];

        if (e->secret.len != SW_KEY_BYTES)
            return sw_err_set(err, SW_E_INVALID, "secret of epoch %llu has %zu bytes",
                              (unsigned long long)e->epoch, e->secret.len);
    }
    for (size_t i = 0; i < d->n_peers; i++) {
        if (d->peers[i]->node == 0)
            return sw_err_set(err, SW_E_INVALID, "peer without a key");
    }
    if (!d->complete &&
        (m->node != k->self || memcmp(m->node_id.data, k->self_id.b, SW_ID_BYTES) != 0))
        return sw_err_set(err, SW_E_CONFLICT, "a complete copy of the peers is needed");
    return 0;
}

static struct peer *peer_get(struct netd_keyring *k, uint64_t node)
{
    struct peer *p = sw_map_get(&k->by_node, node);

    if (p != NULL)
        return p;
    p = sw_try_calloc(1, sizeof(*p) + k->workers * sizeof(p->count[0]));
    if (p == NULL || sw_map_put(&k->by_node, node, p) < 0) {
        sw_free(p);
        return NULL;
    }
    p->node = node;
    p->n_count = k->workers;
    sw_list_init(&p->pairs);
    sw_list_init(&p->changed);
    sw_list_init(&p->busy);
    sw_list_push_back(&k->peers, &p->link);
    return p;
}

static void peer_free(struct netd_garbage *g)
{
    sw_free(sw_container_of(g, struct peer, garbage));
}

void netd_peer_retire(struct netd_keyring *k, struct peer *p)
{
    sw_list_del(&p->link);
    sw_list_del(&p->changed);
    sw_list_del(&p->busy);
    (void)sw_map_del(&k->by_node, p->node);
    p->garbage.free = peer_free;
    k->hooks.retire(k->hooks.ctx, &p->garbage);
}

/* The peer keeps its pairs, see keyring.h. */
static void peer_remove(struct netd_keyring *k, struct peer *p)
{
    if (p == NULL || !p->present)
        return;
    p->present = false;
    p->send = NULL;
    netd_peer_reset_path(p, (struct path_addr){ 0 });
    k->n_present--;
    netd_peer_changed(k, p);
}

const char *netd_keyring_name(const struct netd_keyring *k, uint64_t node)
{
    const struct peer *p = sw_map_get(&k->by_node, node);

    return p != NULL ? p->name : "unknown";
}

static int peer_set(struct netd_keyring *k, const Swarm__V1__DataPeer *d, int64_t now_ms)
{
    struct peer *p = peer_get(k, d->node);
    char why[160] = "";
    int r;

    if (p == NULL)
        return -ENOMEM;
    if (!p->present && p->liveness.heard_ms != 0) /* no heartbeats were expected meanwhile */
        p->liveness.heard_ms = now_ms;
    (void)snprintf(p->name, sizeof(p->name), "%.*s", NETD_PEER_NAME_MAX - 1,
                   d->hostname[0] != '\0' ? d->hostname : d->data_addr);
    k->n_present += !p->present;
    p->present = true;
    p->copy = k->copy;
    p->send = NULL;
    netd_peer_changed(k, p);
    r = netd_peer_update(k, p, d, why, sizeof(why));
    if (why[0] != 0 && !p->mute)
        k->hooks.no_key(k->hooks.ctx, p->node, why);
    p->mute = why[0] != 0;
    return r;
}

static int copy_begin(struct netd_keyring *k, const Swarm__V1__NetdChangePeers *m, int64_t now_ms)
{
    k->self = m->node;
    memcpy(k->self_id.b, m->node_id.data, SW_ID_BYTES);
    k->send_epoch = m->diff->settings->send_epoch;
    k->copy++;
    k->copying = true;
    return epochs_list(k, m->diff->settings, now_ms);
}

static void copy_end(struct netd_keyring *k)
{
    k->copying = false;
    sw_list_each(l, &k->peers)
    {
        struct peer *p = sw_list_entry(l, struct peer, link);

        if (p->copy != k->copy)
            peer_remove(k, p);
    }
}

int netd_keyring_change_peers(struct netd_keyring *k, const Swarm__V1__NetdChangePeers *m,
                              int64_t now_ms, struct sw_err *err)
{
    const Swarm__V1__DataPlaneKeysDiff *d = m->diff;
    int r = peers_check(k, m, err);

    if (r < 0)
        return r;
    if (d->complete && copy_begin(k, m, now_ms) < 0)
        return sw_err_set(err, -ENOMEM, "epochs");
    for (size_t i = 0; i < d->n_removed_peers; i++)
        peer_remove(k, sw_map_get(&k->by_node, d->removed_peers[i]));
    for (size_t i = 0; i < d->n_peers; i++)
        if (d->peers[i]->node != m->node && peer_set(k, d->peers[i], now_ms) < 0)
            r = sw_err_set(err, -ENOMEM, "peers");
    if (k->copying && !d->more)
        copy_end(k);
    return r;
}

/* ------------------------------------------------------------------------ liveness, statistics */

static enum liveness_change peer_liveness(struct peer *p, unsigned interval, int64_t now_ms,
                                          bool late)
{
    unsigned promised = atomic_load_explicit(&p->count[0].beat_promised, memory_order_relaxed);
    uint64_t beats = p->path.acks;
    uint64_t packets = 0;

    for (unsigned w = 0; w < p->n_count; w++) {
        beats += atomic_load_explicit(&p->count[w].rx_beats, memory_order_relaxed);
        packets += atomic_load_explicit(&p->count[w].rx_packets, memory_order_relaxed);
    }
    if (promised != 0)
        interval = promised;
    if (p->probing.unreachable)
        return liveness_unreachable(&p->liveness, beats, packets, interval, now_ms, late);
    return liveness_check(&p->liveness, beats, packets, interval, now_ms, late);
}

unsigned netd_keyring_liveness(struct netd_keyring *k, int64_t now_ms,
                               void (*tell)(void *ctx, uint64_t node, enum liveness_change news),
                               void *ctx)
{
    bool late = now_ms - k->liveness_ms > 2 * LIVENESS_TICK_MS;
    unsigned interval = liveness_interval((unsigned)k->n_present);
    unsigned told = 0;

    k->liveness_ms = now_ms;
    sw_list_each(l, &k->peers)
    {
        struct peer *p = sw_list_entry(l, struct peer, link);
        enum liveness_change news = LIVENESS_SAME;

        /* A peer that is skipped keeps its state, and its change is found by a later call. */
        if (p->present && told < NETD_LIVENESS_NEWS)
            news = peer_liveness(p, interval, now_ms, late);
        told += news != LIVENESS_SAME;
        if (news != LIVENESS_SAME)
            tell(ctx, p->node, news);
    }
    return interval;
}

bool netd_keyring_check_rollback(struct netd_keyring *k)
{
    sw_list_each(l, &k->peers)
    {
        struct pair *pair = sw_list_entry(l, struct peer, link)->send;

        k->rolled_back |= pair != NULL && vtep_echo_tick(&pair->echo);
    }
    if (!k->rolled_back)
        return false;
    sw_list_each(l, &k->peers)
    {
        struct peer *p = sw_list_entry(l, struct peer, link);

        if (sw_steal(p->send) != NULL)
            netd_peer_changed(k, p);
    }
    return true;
}

void netd_keyring_liveness_again(struct netd_keyring *k)
{
    sw_list_each(l, &k->peers)
    {
        sw_list_entry(l, struct peer, link)->liveness.again = true;
    }
}

static void peer_stats(const struct peer *p, Swarm__V1__NetdPeerStats *s)
{
    swarm__v1__netd_peer_stats__init(s);
    s->node = p->node;
    s->tx_epoch = p->send != NULL ? p->send->epoch : 0;
    for (unsigned w = 0; w < p->n_count; w++) {
        const struct vtep_peer_count *c = &p->count[w];
        uint64_t epoch = atomic_load_explicit(&c->rx_epoch, memory_order_relaxed);

        s->tx_packets += atomic_load_explicit(&c->tx_packets, memory_order_relaxed);
        s->rx_packets += atomic_load_explicit(&c->rx_packets, memory_order_relaxed);
        s->tx_bytes += atomic_load_explicit(&c->tx_bytes, memory_order_relaxed);
        s->rx_bytes += atomic_load_explicit(&c->rx_bytes, memory_order_relaxed);
        s->rx_bad += atomic_load_explicit(&c->rx_bad, memory_order_relaxed);
        s->rx_epoch = SW_MAX(s->rx_epoch, epoch);
    }
}

int netd_keyring_stats(const struct netd_keyring *k, Swarm__V1__NetdStats *s)
{
    s->peers = calloc(k->n_present + 1, sizeof(s->peers[0]));
    s->epochs = calloc(k->n_epochs + 1, sizeof(s->epochs[0]));
    if (s->peers == NULL || s->epochs == NULL)
        return -ENOMEM;
    sw_list_each(l, &k->peers)
    {
        const struct peer *p = sw_list_entry(l, struct peer, link);

        if (!p->present)
            continue;
        s->peers[s->n_peers] = malloc(sizeof(*s->peers[0]));
        if (s->peers[s->n_peers] == NULL)
            return -ENOMEM;
        peer_stats(p, s->peers[s->n_peers++]);
    }
    for (size_t i = 0; i < k->n_epochs; i++) {
        if (k->epochs[i].secret != NULL)
            s->epochs[s->n_epochs++] = k->epochs[i].number;
    }
    s->send_epoch = k->send_epoch;
    return 0;
}

void netd_keyring_free(struct netd_keyring *k)
{
    if (k == NULL)
        return;
    while (k->n_epochs > 0)
        epoch_erase(k, &k->epochs[0]);
    netd_keyring_unpublish(k);
    sw_list_each_safe(l, &k->peers)
    {
        netd_peer_retire(k, sw_list_entry(l, struct peer, link));
    }
    sw_map_fini(&k->by_node);
    sw_free(k);
}
