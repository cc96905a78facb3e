/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/net/netd/keyring_priv.h"
#include "agent/net/netd/netd_client.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/crypto/secret.h"

/* ---------------------------------------------------------------------------------------- pairs */

static void rx_free(struct vtep_rx_sa *sa)
{
    if (sa == NULL)
        return;
    vtep_rx_sa_fini(sa);
    sw_secret_free(sa);
}

static void pair_free(struct netd_garbage *g)
{
    struct pair *pair = sw_container_of(g, struct pair, garbage);

    for (unsigned i = 0; i < pair->n_tx; i++)
        vtep_tx_sa_fini(&pair->tx[i]);
    for (unsigned i = 0; i < pair->n_rx; i++)
        rx_free(pair->rx[i]);
    rx_free(pair->rx_control);
    sw_secret_free(pair);
}

void netd_peer_drop_epoch(struct netd_keyring *k, struct peer *p, uint64_t epoch)
{
    sw_list_each_safe(l, &p->pairs)
    {
        struct pair *pair = sw_list_entry(l, struct pair, link);

        if (pair->epoch != epoch)
            continue;
        if (p->send == pair)
            p->send = NULL;
        netd_peer_changed(k, p);
        sw_list_del(&pair->link);
        k->n_pairs--;
        pair->garbage.free = pair_free;
        k->hooks.retire(k->hooks.ctx, &pair->garbage);
    }
}

static void path_of(const struct pair *pair, const struct epoch *e, bool sending, uint32_t worker,
                    struct sw_vtep_path *path)
{
    path->src = sending ? pair->self_id : pair->peer_id;
    path->dst = sending ? pair->peer_id : pair->self_id;
    memcpy(path->src_key, sending ? e->key->public_key : pair->peer_key, SW_KEY_BYTES);
    memcpy(path->dst_key, sending ? pair->peer_key : e->key->public_key, SW_KEY_BYTES);
    path->epoch = e->number;
    path->worker = worker;
    path->suite = (uint32_t)pair->aead->suite;
}

static struct vtep_rx_sa *rx_new(struct pair *pair, struct peer *p, const struct epoch *e,
                                 uint32_t worker)
{
    struct vtep_rx_sa *sa = sw_secret_alloc(sizeof(*sa));
    struct sw_vtep_path path;
    struct sw_vtep_secret secret;

    if (sa == NULL)
        return NULL;
    path_of(pair, e, false, worker, &path);
    sw_vtep_derive(pair->root, &path, &secret);
    vtep_rx_sa_init(sa, pair->aead, &secret);
    sw_wipe(&secret, sizeof(secret));
    sa->count = p->count;
    sa->node = p->node;
    sa->epoch = e->number;
    sa->control = worker == VTEP_CONTROL;
    sa->echo = sa->control ? NULL : &pair->echo;
    return sa;
}

/* A peer's workers are as many as it said; paths once made stay. */
static int pair_add_rx(struct pair *pair, struct peer *p, const struct epoch *e, unsigned n)
{
    for (; pair->n_rx < n; pair->n_rx++) {
        pair->rx[pair->n_rx] = rx_new(pair, p, e, pair->n_rx);
        if (pair->rx[pair->n_rx] == NULL)
            return -ENOMEM;
    }
    if (pair->rx_control == NULL)
        pair->rx_control = rx_new(pair, p, e, VTEP_CONTROL);
    return pair->rx_control == NULL ? -ENOMEM : 0;
}

static struct pair *pair_find(const struct peer *p, const struct pair *want)
{
    sw_list_each(l, &p->pairs)
    {
        struct pair *pair = sw_list_entry(l, struct pair, link);

        if (pair->epoch == want->epoch && pair->aead == want->aead &&
            sw_id_equal(&pair->self_id, &want->self_id) &&
            sw_id_equal(&pair->peer_id, &want->peer_id) &&
            memcmp(pair->peer_key, want->peer_key, SW_KEY_BYTES) == 0 &&
            sw_secret_equal(pair->epoch_secret, want->epoch_secret, SW_KEY_BYTES))
            return pair;
    }
    return NULL;
}

/* The key is not random, because a machine that was rolled back may make the same pair a second time. */
static void derive_echo_key(struct pair *pair, const struct epoch *e)
{
    struct sw_vtep_path path;
    struct sw_vtep_secret secret;

    path_of(pair, e, true, 0, &path);
    sw_vtep_derive(e->key->secret, &path, &secret);
    memcpy(pair->echo.key, secret.key, SW_KEY_BYTES);
    sw_wipe(&secret, sizeof(secret));
}

/* @want: everything but root and paths. Return: the pair; NULL with *r set. */
static struct pair *pair_make(struct netd_keyring *k, struct peer *p, const struct epoch *e,
                              const struct pair *want, int *r)
{
    struct pair *pair;
    struct sw_err err;

    *r = SW_E_EXHAUSTED;
    if (k->n_pairs >= NETD_PAIRS_MAX)
        return NULL;
    *r = -ENOMEM;
    pair = sw_secret_alloc(sizeof(*pair) + (k->workers + 1) * sizeof(pair->tx[0]));
    if (pair == NULL)
        return NULL;
    *pair = *want;
    *r = sw_vtep_root(e->key, pair->peer_key, pair->epoch_secret, pair->root, &err);
    if (*r < 0) {
        sw_secret_free(pair);
        return NULL;
    }
    for (pair->n_tx = 0; pair->n_tx <= k->workers; pair->n_tx++) {
        struct sw_vtep_path path;
        struct sw_vtep_secret secret;

        path_of(pair, e, true, pair->n_tx < k->workers ? pair->n_tx : VTEP_CONTROL, &path);
        sw_vtep_derive(pair->root, &path, &secret);
        vtep_tx_sa_init(&pair->tx[pair->n_tx], pair->aead, &secret);
        sw_wipe(&secret, sizeof(secret));
    }
    derive_echo_key(pair, e);
    sw_list_push_back(&p->pairs, &pair->link);
    k->n_pairs++;
    return pair;
}

/* ---------------------------------------------------------------------------------------- peers */

/* Return: the address that the peer advertises; an empty one if it is malformed. */
static struct path_addr advertised_by(const Swarm__V1__DataPeer *d)
{
    struct path_addr a = { .port = (uint16_t)d->data_port };

    if (d->data_port == 0 || d->data_port > UINT16_MAX || !sw_ip_parse(d->data_addr, &a.ip))
        return (struct path_addr){ 0 };
    return a;
}

void netd_peer_reset_path(struct peer *p, struct path_addr advertised)
{
    path_init(&p->path, p->node, advertised);
    sw_list_del(&p->busy);
    p->probing.route = p->path.current.route;
    p->probing.limit = 0;
    p->probing.unreachable = false;
}

/* Signatures are dear (60 us): each is checked once. */
static bool key_verified(struct peer *p, const Swarm__V1__DataPeer *d,
                         const Swarm__V1__NodeDataKey *key)
{
    uint8_t msg[NETD_KEY_MSG_BYTES];
    struct verified v = { .epoch = key->epoch, .suites = key->suites };
    struct sw_id id;

    if (d->node_id.len != SW_ID_BYTES || d->public_key.len != SW_KEY_BYTES ||
        key->start_key.len != SW_KEY_BYTES || key->signature.len != SW_SIGNATURE_BYTES)
        return false;
    memcpy(v.start_key, key->start_key.data, SW_KEY_BYTES);
    memcpy(v.signer, d->public_key.data, SW_KEY_BYTES);
    memcpy(v.id, d->node_id.data, SW_ID_BYTES);
    memcpy(id.b, d->node_id.data, SW_ID_BYTES);
    for (size_t i = 0; i < p->n_verified; i++) {
        const struct verified *o = &p->verified[i];

        if (o->epoch == v.epoch && o->suites == v.suites &&
            memcmp(o->start_key, v.start_key, SW_KEY_BYTES) == 0 &&
            memcmp(o->signer, v.signer, SW_KEY_BYTES) == 0 && memcmp(o->id, v.id, SW_ID_BYTES) == 0)
            return true;
    }
    netd_key_message(&id, key->epoch, key->start_key.data, key->suites, msg);
    if (sw_sign_verify(d->public_key.data, NETD_KEY_DOMAIN, msg, sizeof(msg),
                       key->signature.data) != 0)
        return false;
    if (p->n_verified == NETD_EPOCHS_MAX) {
        p->n_verified--;
        memmove(p->verified, p->verified + 1, p->n_verified * sizeof(v));
    }
    p->verified[p->n_verified++] = v;
    return true;
}

static int key_use(struct netd_keyring *k, struct peer *p, const Swarm__V1__DataPeer *d,
                   const Swarm__V1__NodeDataKey *key, const struct epoch *e)
{
    struct pair want = { .live = true, .epoch = key->epoch, .self_id = k->self_id };
    struct pair *pair;
    int r = 0;

    want.aead = sw_aead_best(sw_aead_suites(), key->suites);
    if (want.aead == NULL)
        return SW_E_UNSUPPORTED;
    memcpy(want.peer_id.b, d->node_id.data, SW_ID_BYTES);
    memcpy(want.peer_key, key->start_key.data, SW_KEY_BYTES);
    memcpy(want.epoch_secret, e->secret, SW_KEY_BYTES);
    pair = pair_find(p, &want);
    if (pair == NULL)
        pair = pair_make(k, p, e, &want, &r);
    sw_wipe(want.epoch_secret, sizeof(want.epoch_secret));
    if (pair == NULL)
        return r;
    pair->live = true;
    r = pair_add_rx(pair, p, e, SW_MIN(SW_MAX(d->workers, 1u), VTEP_WORKERS));
    if (key->epoch <= k->send_epoch && (p->send == NULL || p->send->epoch < key->epoch))
        p->send = pair;
    return r;
}

int netd_peer_update(struct netd_keyring *k, struct peer *p, const Swarm__V1__DataPeer *d,
                     char *why, size_t why_size)
{
    struct path_addr addr = advertised_by(d);
    const char *text = "it has published no key of an epoch in use";
    int result = 0;

    /* Packets of an epoch in its grace may still come; all others must be told again. */
    sw_list_each(l, &p->pairs)
    {
        struct pair *pair = sw_list_entry(l, struct pair, link);
        const struct epoch *e = netd_epoch_find(k, pair->epoch);

        pair->live = pair->live && e != NULL && e->drop_at_ms != 0;
    }
    for (size_t i = 0; i < d->n_keys; i++) {
        const Swarm__V1__NodeDataKey *key = d->keys[i];
        const struct epoch *e = netd_epoch_find(k, key->epoch);
        int r;

        if (e == NULL || e->secret == NULL)
            continue;
        if (!key_verified(p, d, key)) {
            text = "the signature of a peer's overlay key cannot be verified";
            continue;
        }
        r = key_use(k, p, d, key, e);
        if (r == -ENOMEM)
            result = r;
        else if (r == SW_E_UNSUPPORTED)
            text = "no cipher in common";
        else if (r < 0)
            text = "its key is unusable";
    }
    p->ready = d->ready;
    if (!path_addr_equal(addr, path_advertised(&p->path)))
        netd_peer_reset_path(p, addr);
    if (addr.ip.len == 0) {
        p->send = NULL;
        text = "its data path address is malformed";
    }
    if (k->rolled_back)
        p->send = NULL;
    else if (p->send == NULL)
        (void)snprintf(why, why_size, "%s", text);
    return result;
}
