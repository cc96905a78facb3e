/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/table/subscription.h"

#include <errno.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "proto/pb.h"
#include "proto/pb_field.h"

#define SESSION_DOWN_TABLES 41 /* the field number */
#define ENTRIES_PER_WORK    16 /* log entries that are copied in one unit */

void subscriptions_init(struct subscriptions *all, void *owner)
{
    sw_list_init(&all->list);
    sw_map_init(&all->by_key);
    all->owner = owner;
}

static void detach(struct subscription *s)
{
    while (s->n_readers > 0)
        feed_detach(&s->readers[--s->n_readers]);
    if (s->self != NULL)
        feed_fini(s->self);
    sw_free(sw_steal(s->self));
    s->state = SUBSCRIPTION_NEW;
}

static void subscription_free(struct subscriptions *all, struct catalog *c, struct subscription *s)
{
    detach(s);
    if (s->network != NULL)
        catalog_network_unref(c, s->network);
    (void)sw_map_del(&all->by_key, s->key);
    sw_list_del(&s->link);
    sw_free(s);
}

void subscriptions_clear(struct subscriptions *all, struct catalog *c)
{
    sw_list_each_safe(l, &all->list)
    {
        subscription_free(all, c, sw_list_entry(l, struct subscription, link));
    }
    sw_map_fini(&all->by_key);
}

/* ---- choosing the feeds ---------------------------------------------------------------------- */

/* Return: the subscription, without readers if they must be chosen again. */
static struct subscription *want(struct subscriptions *all, struct catalog_network *network,
                                 bool reduced)
{
    uint64_t key = network != NULL ? network->key : SUBSCRIPTION_NODE_LIST;
    struct subscription *s = sw_map_get(&all->by_key, key);

    if (s == NULL) {
        s = sw_calloc(1, sizeof(*s));
        sw_map_set(&all->by_key, key, s);
        s->key = key;
        s->network = network;
        if (network != NULL)
            network->refs++;
        sw_list_push_back(&all->list, &s->link);
    }
    if (s->reduced != reduced)
        detach(s);
    s->reduced = reduced;
    s->wanted = true;
    return s;
}

static void follow(struct subscriptions *all, struct subscription *s, struct feed *f)
{
    feed_attach(&s->readers[s->n_readers++], f, all->owner);
}

static void want_node_list(struct subscriptions *all, struct catalog *c,
                           const struct subscription_needs *needs)
{
    struct subscription *s = want(all, NULL, !needs->all_nodes);

    if (s->n_readers == 0)
        follow(all, s, s->reduced ? &c->managers : &c->nodes);
}

static void want_network(struct subscriptions *all, struct catalog *c,
                         const struct subscription_needs *needs, const struct catalog_use *use)
{
    struct catalog_network *n = use->network;
    bool full = needs->all_members || catalog_needs_all_members(catalog_user(c, needs->node), use);
    struct subscription *s = want(all, n, !full);

    if (s->reduced && s->self == NULL) {
        s->self = sw_malloc(sizeof(*s->self));
        feed_init(s->self, NULL);
        s->node = needs->node;
    }
    if (s->reduced)
        catalog_put_member(c, s->self, n, needs->node);
    if (s->n_readers > 0)
        return;
    /* The subnets come before the addresses in them, and the nodes before their endpoints. */
    follow(all, s, &n->settings);
    follow(all, s, s->reduced ? &n->backends : &n->members);
    if (s->reduced)
        follow(all, s, s->self);
    follow(all, s, &n->entries);
}

void subscriptions_update(struct subscriptions *all, struct catalog *c,
                          const struct subscription_needs *needs, Swarm__V1__SessionDown *down)
{
    const struct catalog_user *node = catalog_user(c, needs->node);

    want_node_list(all, c, needs);
    for (size_t i = 0; node != NULL && i < node->n_uses; i++) {
        if (node->uses[i].network->usable)
            want_network(all, c, needs, &node->uses[i]);
    }
    sw_list_each_safe(l, &all->list)
    {
        struct subscription *s = sw_list_entry(l, struct subscription, link);

        if (s->wanted) {
            s->wanted = false;
            continue;
        }
        sw_array_grow(down->networks_gone, down->n_networks_gone, 1);
        down->networks_gone[down->n_networks_gone++] = s->key;
        subscription_free(all, c, s);
    }
}

/* ---- positions ------------------------------------------------------------------------------- */

void subscriptions_resume(struct subscriptions *all, const Swarm__V1__TableState *state)
{
    struct subscription *s = sw_map_get(&all->by_key, state->key);

    if (s == NULL || s->state != SUBSCRIPTION_NEW || state->n_digests != s->n_readers)
        return;
    for (size_t i = 0; i < s->n_readers; i++) {
        if (!feed_resume(&s->readers[i], state->digests[i]))
            return;
    }
    s->version = state->version;
    s->state = SUBSCRIPTION_RESUMED;
}

void subscriptions_restart(struct subscriptions *all, uint64_t key)
{
    struct subscription *s = sw_map_get(&all->by_key, key);

    if (s != NULL)
        s->state = SUBSCRIPTION_NEW;
}

static bool has_changes(const struct subscription *s)
{
    for (size_t i = 0; i < s->n_readers; i++) {
        if (feed_is_behind(&s->readers[i]))
            return true;
    }
    return false;
}

static bool subscription_is_behind(const struct subscription *s)
{
    /* A table that is gone is not updated any more. The node is about to be told. */
    if (s->network != NULL && !s->network->usable)
        return false;
    return s->state != SUBSCRIPTION_LIVE || has_changes(s);
}

bool subscriptions_are_whole(const struct subscriptions *all)
{
    sw_list_each(l, &all->list)
    {
        if (sw_list_entry(l, struct subscription, link)->state != SUBSCRIPTION_LIVE)
            return false;
    }
    return true;
}

/* ---- writing --------------------------------------------------------------------------------- */

/* A node may have been a backend for a while without being told. Its removal from the backends would
 * delete the entry that it has from @s->self. */
static bool would_lose_own_entry(const struct subscription *s, const struct feed_reader *r)
{
    return s->self != NULL && r->feed == &s->network->backends && feed_will_remove(r, s->node);
}

/* Return: true if the next update begins a complete copy. */
static bool begin_copy_if_needed(struct subscription *s)
{
    for (size_t i = 0; i < s->n_readers; i++) {
        if (feed_has_gap(&s->readers[i]) || would_lose_own_entry(s, &s->readers[i]))
            s->state = SUBSCRIPTION_NEW;
    }
    if (s->state != SUBSCRIPTION_NEW)
        return false;
    for (size_t i = 0; i < s->n_readers; i++)
        feed_rewind(&s->readers[i]);
    s->state = SUBSCRIPTION_COPYING;
    return true;
}

static size_t write_update(struct subscription *s, struct sw_buf *out, size_t limit_bytes)
{
    Swarm__V1__TableUpdate u = SWARM__V1__TABLE_UPDATE__INIT;
    size_t start = pb_begin_field(out, SESSION_DOWN_TABLES);
    uint64_t digests[SUBSCRIPTION_FEEDS];
    size_t entries = 0;

    /* However little room is left, the settings are in the first piece of a copy. */
    limit_bytes = SW_MAX(limit_bytes, out->len + 1);
    u.key = s->key;
    u.complete = begin_copy_if_needed(s);
    u.base_version = s->version;
    u.version = ++s->version;
    for (size_t i = 0; i < s->n_readers; i++)
        entries += feed_read(&s->readers[i], out, limit_bytes);
    u.more = s->state == SUBSCRIPTION_COPYING && has_changes(s);
    if (!u.more)
        s->state = SUBSCRIPTION_LIVE;
    if (!has_changes(s)) {
        u.digests = digests;
        for (; u.n_digests < s->n_readers; u.n_digests++) {
            feed_checkpoint(s->readers[u.n_digests].feed);
            digests[u.n_digests] = s->readers[u.n_digests].feed->digest;
        }
    }
    (void)pb_pack(&u, out); /* a failure sticks to the buffer */
    pb_end_field(out, start);
    return 1 + entries / ENTRIES_PER_WORK;
}

int subscriptions_write(struct subscriptions *all, struct sw_buf *out, size_t limit_bytes,
                        size_t *work)
{
    *work += all->by_key.len / ENTRIES_PER_WORK;
    sw_list_each(l, &all->list)
    {
        struct subscription *s = sw_list_entry(l, struct subscription, link);

        if (!subscription_is_behind(s))
            continue;
        if (out->len >= limit_bytes)
            return 1;
        *work += write_update(s, out, limit_bytes);
        if (sw_buf_failed(out))
            return -ENOMEM;
        if (subscription_is_behind(s)) { /* the other tables come first in the next message */
            sw_list_del(l);
            sw_list_push_back(&all->list, l);
            return 1;
        }
    }
    return 0;
}
