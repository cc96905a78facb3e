/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/session/table_receiver.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "proto/pb.h"

#define NODE_LIST    0 /* its key */
#define DIGESTS_MAX  8
#define FAILURES_MAX 6 /* the wait doubles with each, up to 32 heartbeats */

enum table_state {
    TABLE_COPYING,
    TABLE_LIVE,
    TABLE_FAILED,    /* the sink lacks an update */
    TABLE_REQUESTED, /* and a complete copy has been requested */
};

struct table {
    struct sw_list link;
    uint64_t key;
    uint64_t version;
    enum table_state state;
    bool mentioned; /* in this session */
    bool in_copy;   /* the leader is sending a copy, whether or not the sink takes it */
    unsigned failures, wait_ticks;
    uint64_t digests[DIGESTS_MAX];
    size_t n_digests;
    uintptr_t copies;    /* complete copies begun */
    struct sw_map peers; /* node -> the value of @copies when it was last listed */
};

/* The peers that no table has any more. */
struct released {
    uint64_t *nodes;
    size_t n, cap;
};

static void released_fini(struct released *gone)
{
    sw_free(gone->nodes);
}

void table_receiver_init(struct table_receiver *r, const struct table_sink *sink, void *arg)
{
    *r = (struct table_receiver){ .sink = *sink, .arg = arg };
    sw_list_init(&r->tables);
    sw_map_init(&r->by_key);
    sw_map_init(&r->peers);
}

static void table_free(struct table_receiver *r, struct table *t)
{
    (void)sw_map_del(&r->by_key, t->key);
    sw_list_del(&t->link);
    sw_map_fini(&t->peers);
    sw_free(t);
}

void table_receiver_reset(struct table_receiver *r)
{
    sw_list_each_safe(l, &r->tables) table_free(r, sw_list_entry(l, struct table, link));
    sw_map_fini(&r->by_key);
    sw_map_fini(&r->peers);
    r->keys = KEYS_NONE;
    r->any_failed = false;
}

void table_receiver_open(struct table_receiver *r, Swarm__V1__SessionRequest *request)
{
    sw_list_each(l, &r->tables)
    {
        struct table *t = sw_list_entry(l, struct table, link);
        Swarm__V1__TableState *state;

        t->mentioned = false;
        if (t->state != TABLE_LIVE || t->n_digests == 0)
            continue;
        state = pb_new(&swarm__v1__table_state__descriptor);
        pb_add(&request->n_tables, &request->tables, state);
        state->key = t->key;
        state->version = t->version;
        state->digests = sw_memdup(t->digests, t->n_digests * sizeof(*t->digests));
        state->n_digests = t->n_digests;
    }
}

/* ---- peers ----------------------------------------------------------------------------------- */

static void hold_peer(struct table_receiver *r, struct table *t, uint64_t node)
{
    uintptr_t count = (uintptr_t)sw_map_get(&r->peers, node);

    if (sw_map_get(&t->peers, node) == NULL)
        sw_map_set(&r->peers, node, (void *)(count + 1));
    sw_map_set(&t->peers, node, (void *)t->copies);
}

static void release_peer(struct table_receiver *r, struct table *t, uint64_t node,
                         struct released *gone)
{
    uintptr_t count = (uintptr_t)sw_map_get(&r->peers, node);

    if (sw_map_del(&t->peers, node) == NULL)
        return;
    if (count > 1) {
        sw_map_set(&r->peers, node, (void *)(count - 1));
        return;
    }
    (void)sw_map_del(&r->peers, node);
    sw_array_reserve(gone->nodes, gone->n, gone->cap);
    gone->nodes[gone->n++] = node;
}

/* Releases the peers that have not been listed since the table's latest copy began. */
static void release_unlisted(struct table_receiver *r, struct table *t, struct released *gone)
{
    uint64_t node;
    void *copies;

    for (size_t it = 0; (copies = sw_map_next_key(&t->peers, &it, &node)) != NULL;) {
        if ((uintptr_t)copies != t->copies)
            release_peer(r, t, node, gone);
    }
}

/* The first set of peers is one complete copy, which ends with the first epochs after `synced`. */
static int pass_keys(struct table_receiver *r, Swarm__V1__DataPlaneKeysDiff *diff)
{
    Swarm__V1__DataPlaneKeys no_epochs = SWARM__V1__DATA_PLANE_KEYS__INIT;
    Swarm__V1__DataPlaneKeysDiff d = *diff;

    if (r->sink.on_keys == NULL || (d.n_peers + d.n_removed_peers == 0 && d.settings == NULL))
        return 0;
    d.base_version = r->keys_version;
    d.version = ++r->keys_version;
    d.complete = r->keys == KEYS_NONE;
    d.more = r->keys != KEYS_LIVE && d.settings == NULL;
    if (d.complete && d.settings == NULL)
        d.settings = &no_epochs;
    r->keys = d.more ? KEYS_COPYING : KEYS_LIVE;
    return r->sink.on_keys(r->arg, &d);
}

static int update_peers(struct table_receiver *r, struct table *t, const Swarm__V1__TableUpdate *u)
{
    SW_CLEANUP(released_fini) struct released gone = { 0 };
    Swarm__V1__DataPlaneKeysDiff diff = SWARM__V1__DATA_PLANE_KEYS_DIFF__INIT;
    size_t n_peers = 0;

    for (size_t i = 0; i < u->n_removed_nodes; i++)
        release_peer(r, t, u->removed_nodes[i], &gone);
    for (size_t i = 0; i < u->n_nodes; i++) {
        bool has_keys = n_peers < u->n_peers && u->peers[n_peers]->node == u->nodes[i]->key;

        n_peers += has_keys;
        if (has_keys)
            hold_peer(r, t, u->nodes[i]->key);
        else
            release_peer(r, t, u->nodes[i]->key, &gone);
    }
    if (n_peers != u->n_peers)
        return SW_E_PROTOCOL;
    if (t->in_copy && !u->more)
        release_unlisted(r, t, &gone);
    diff.n_peers = u->n_peers;
    diff.peers = u->peers;
    diff.n_removed_peers = gone.n;
    diff.removed_peers = gone.nodes;
    return pass_keys(r, &diff);
}

/* ---- tables ---------------------------------------------------------------------------------- */

static int drop_table(struct table_receiver *r, struct table *t)
{
    SW_CLEANUP(released_fini) struct released gone = { 0 };
    Swarm__V1__DataPlaneKeysDiff diff = SWARM__V1__DATA_PLANE_KEYS_DIFF__INIT;

    t->copies++;
    release_unlisted(r, t, &gone);
    table_free(r, t);
    diff.n_removed_peers = gone.n;
    diff.removed_peers = gone.nodes;
    return pass_keys(r, &diff);
}

static struct table *table_new(struct table_receiver *r, uint64_t key)
{
    struct table *t = sw_calloc(1, sizeof(*t));

    sw_map_set(&r->by_key, key, t);
    t->key = key;
    sw_map_init(&t->peers);
    sw_list_push_back(&r->tables, &t->link);
    return t;
}

static int pass_update(struct table_receiver *r, const Swarm__V1__TableUpdate *u)
{
    Swarm__V1__NetworkTableDiff d = SWARM__V1__NETWORK_TABLE_DIFF__INIT;

    if (u->key == NODE_LIST)
        return r->sink.on_node_list != NULL ? r->sink.on_node_list(r->arg, u) : 0;
    d.key = u->key;
    d.base_version = u->base_version;
    d.version = u->version;
    d.complete = u->complete;
    d.more = u->more;
    d.settings = u->settings;
    d.n_endpoints = u->n_endpoints;
    d.endpoints = u->endpoints;
    d.n_services = u->n_services;
    d.services = u->services;
    d.n_nodes = u->n_nodes;
    d.nodes = u->nodes;
    d.n_removed_endpoints = u->n_removed_endpoints;
    d.removed_endpoints = u->removed_endpoints;
    d.n_removed_services = u->n_removed_services;
    d.removed_services = u->removed_services;
    d.n_removed_nodes = u->n_removed_nodes;
    d.removed_nodes = u->removed_nodes;
    return r->sink.on_network != NULL ? r->sink.on_network(r->arg, &d) : 0;
}

static void fail(struct table_receiver *r, struct table *t)
{
    t->state = TABLE_FAILED;
    t->wait_ticks = (1u << t->failures) / 2;
    t->failures = SW_MIN(t->failures + 1, FAILURES_MAX);
    r->any_failed = true;
}

static void advance(struct table_receiver *r, struct table *t, const Swarm__V1__TableUpdate *u)
{
    if (u->complete)
        t->state = TABLE_COPYING;
    if (t->state != TABLE_COPYING && t->state != TABLE_LIVE)
        return;
    if ((!u->complete && u->base_version != t->version) || pass_update(r, u) < 0) {
        fail(r, t);
        return;
    }
    t->version = u->version;
    if (!u->more) {
        t->state = TABLE_LIVE;
        t->failures = 0;
    }
    t->n_digests = u->n_digests;
    for (size_t i = 0; i < u->n_digests; i++)
        t->digests[i] = u->digests[i];
}

static int take_update(struct table_receiver *r, const Swarm__V1__TableUpdate *u)
{
    struct table *t = sw_map_get(&r->by_key, u->key);
    int e;

    if (u->n_digests > DIGESTS_MAX)
        return SW_E_PROTOCOL;
    /* A copy does not continue in a later session. */
    if (!u->complete && (t == NULL || (t->in_copy ? !t->mentioned : u->more)))
        return SW_E_PROTOCOL;
    if (t == NULL)
        t = table_new(r, u->key);
    t->mentioned = true;
    t->in_copy |= u->complete;
    t->copies += u->complete != 0;
    e = r->sink.on_keys != NULL ? update_peers(r, t, u) : 0;
    t->in_copy = u->more;
    if (e == 0)
        advance(r, t, u);
    return e;
}

static int take_synced(struct table_receiver *r)
{
    SW_CLEANUP(sw_free_ptr) uint64_t *networks = sw_calloc(r->by_key.len + 1, sizeof(*networks));
    size_t n = 0;

    sw_list_each_safe(l, &r->tables)
    {
        struct table *t = sw_list_entry(l, struct table, link);
        int e = 0;

        if (!t->mentioned)
            e = drop_table(r, t);
        else if (t->key != NODE_LIST)
            networks[n++] = t->key;
        if (e < 0)
            return e;
    }
    if (r->sink.on_synced != NULL)
        r->sink.on_synced(r->arg, networks, n);
    return 0;
}

int table_receiver_take(struct table_receiver *r, const Swarm__V1__SessionDown *down,
                        struct sw_err *err)
{
    Swarm__V1__DataPlaneKeysDiff diff = SWARM__V1__DATA_PLANE_KEYS_DIFF__INIT;
    int e = 0;

    for (size_t i = 0; e == 0 && i < down->n_tables; i++)
        e = take_update(r, down->tables[i]);
    for (size_t i = 0; e == 0 && i < down->n_networks_gone; i++) {
        struct table *t = sw_map_get(&r->by_key, down->networks_gone[i]);

        e = t != NULL ? drop_table(r, t) : 0;
    }
    if (e == 0 && down->synced)
        e = take_synced(r);
    diff.settings = down->epochs;
    if (e == 0)
        e = pass_keys(r, &diff);
    if (e == 0)
        return 0;
    table_receiver_reset(r);
    if (e == SW_E_PROTOCOL)
        return sw_err_set(err, e, "the leader sent an invalid table update");
    return sw_err_set(err, e, "apply the leader's table update");
}

/* ---- after a failure ------------------------------------------------------------------------- */

bool table_receiver_is_current(const struct table_receiver *r)
{
    sw_list_each(l, &r->tables)
    {
        if (sw_list_entry(l, struct table, link)->state != TABLE_LIVE)
            return false;
    }
    return true;
}

bool table_receiver_next_resend(struct table_receiver *r, uint64_t *key)
{
    bool any_failed = false;

    if (!r->any_failed)
        return false;
    sw_list_each(l, &r->tables)
    {
        struct table *t = sw_list_entry(l, struct table, link);

        if (t->state == TABLE_FAILED && t->wait_ticks == 0) {
            t->state = TABLE_REQUESTED;
            *key = t->key;
            return true;
        }
        any_failed |= t->state == TABLE_FAILED;
    }
    r->any_failed = any_failed;
    return false;
}

void table_receiver_tick(struct table_receiver *r)
{
    if (!r->any_failed)
        return;
    sw_list_each(l, &r->tables)
    {
        struct table *t = sw_list_entry(l, struct table, link);

        t->wait_ticks -= t->wait_ticks > 0;
    }
}
