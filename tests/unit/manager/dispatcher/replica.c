/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/manager/dispatcher/replica.h"

#include <assert.h>
#include <string.h>

#include "common/base/alloc.h"
#include "manager/dispatcher/assign.h"
#include "manager/dispatcher/tables.h"
#include "manager/trust/ca/cert_status.h"
#include "proto/pb.h"
#include "tests/unit/manager/dispatcher/expected.h"

/* ---- sets of messages ------------------------------------------------------------------------ */

static void put(struct sw_map *set, uint64_t key, const void *msg)
{
    pb_free(sw_map_del(set, key));
    if (msg != NULL)
        assert(sw_map_put(set, key, pb_clone(msg)) == 0);
}

static void clear(struct sw_map *set)
{
    void *msg;

    for (size_t it = 0; (msg = sw_map_next(set, &it)) != NULL;)
        pb_free(msg);
    sw_map_fini(set);
}

static uint64_t text_key(const char *text)
{
    return sw_hash_bytes(text, strlen(text));
}

static uint64_t id_key(const ProtobufCBinaryData *id)
{
    return sw_hash_bytes(id->data, id->len);
}

static void table_clear(struct replica_table *t)
{
    pb_free(sw_steal(t->settings));
    for (unsigned i = 0; i < REPLICA_KINDS; i++)
        clear(&t->entries[i]);
}

static void set_settings(struct replica_table *t, const void *settings)
{
    if (settings == NULL)
        return;
    pb_free(t->settings);
    t->settings = pb_clone(settings);
}

/* ---- receiving ------------------------------------------------------------------------------- */

static struct replica_table *begin(struct replica *r, struct replica_slot *s, bool complete,
                                   uint64_t base_version)
{
    assert(complete || base_version == s->version);
    if (complete) {
        table_clear(&s->copy);
        s->copying = true;
        r->copies++;
    }
    return s->copying ? &s->copy : &s->live;
}

static int end(struct replica_slot *s, bool more, uint64_t version)
{
    assert(s->copying || !more);
    s->version = version;
    if (s->copying && !more) {
        table_clear(&s->live);
        s->live = s->copy;
        memset(&s->copy, 0, sizeof(s->copy));
        s->copying = false;
    }
    return 0;
}

static void remove_network(struct replica *r, uint64_t key)
{
    struct replica_slot *s = sw_map_del(&r->networks, key);

    if (s == NULL)
        return;
    table_clear(&s->live);
    table_clear(&s->copy);
    sw_free(s);
}

static int on_network(void *arg, const Swarm__V1__NetworkTableDiff *d)
{
    struct replica *r = arg;
    struct replica_slot *s = sw_map_get(&r->networks, d->key);
    struct replica_table *t;

    if (r->refuse_diffs > 0) {
        r->refuse_diffs--;
        return SW_E_CONFLICT;
    }
    assert(d->complete ? d->settings != NULL : s != NULL);
    if (s == NULL) {
        s = sw_calloc(1, sizeof(*s));
        assert(s != NULL && sw_map_put(&r->networks, d->key, s) == 0);
    }
    t = begin(r, s, d->complete, d->base_version);
    set_settings(t, d->settings);
    for (size_t i = 0; i < d->n_removed_endpoints; i++)
        put(&t->entries[REPLICA_ENDPOINTS], text_key(d->removed_endpoints[i]), NULL);
    for (size_t i = 0; i < d->n_removed_services; i++)
        put(&t->entries[REPLICA_SERVICES], d->removed_services[i], NULL);
    for (size_t i = 0; i < d->n_removed_nodes; i++)
        put(&t->entries[REPLICA_NODES], d->removed_nodes[i], NULL);
    for (size_t i = 0; i < d->n_endpoints; i++)
        put(&t->entries[REPLICA_ENDPOINTS], text_key(d->endpoints[i]->task_id), d->endpoints[i]);
    for (size_t i = 0; i < d->n_services; i++)
        put(&t->entries[REPLICA_SERVICES], d->services[i]->key, d->services[i]);
    for (size_t i = 0; i < d->n_nodes; i++)
        put(&t->entries[REPLICA_NODES], d->nodes[i]->key, d->nodes[i]);
    return end(s, d->more, d->version);
}

static int on_keys(void *arg, const Swarm__V1__DataPlaneKeysDiff *d)
{
    struct replica *r = arg;
    struct replica_table *t = begin(r, &r->keys, d->complete, d->base_version);

    set_settings(t, d->settings);
    for (size_t i = 0; i < d->n_removed_peers; i++)
        put(&t->entries[REPLICA_NODES], d->removed_peers[i], NULL);
    for (size_t i = 0; i < d->n_peers; i++)
        put(&t->entries[REPLICA_NODES], d->peers[i]->node, d->peers[i]);
    return end(&r->keys, d->more, d->version);
}

static int on_node_list(void *arg, const Swarm__V1__TableUpdate *u)
{
    struct replica *r = arg;
    struct replica_table *t = begin(r, &r->node_list, u->complete, u->base_version);

    for (size_t i = 0; i < u->n_unlisted; i++)
        put(&t->entries[REPLICA_NODES], id_key(&u->unlisted[i]), NULL);
    for (size_t i = 0; i < u->n_listed; i++)
        put(&t->entries[REPLICA_NODES], id_key(&u->listed[i]->node_id), u->listed[i]);
    return end(&r->node_list, u->more, u->version);
}

static bool contains(const uint64_t *keys, size_t n, uint64_t key)
{
    for (size_t i = 0; i < n; i++) {
        if (keys[i] == key)
            return true;
    }
    return false;
}

static void on_synced(void *arg, const uint64_t *networks, size_t n)
{
    struct replica *r = arg;
    uint64_t key;

    for (size_t it = 0; sw_map_next_key(&r->networks, &it, &key) != NULL;) {
        if (!contains(networks, n, key))
            remove_network(r, key);
    }
}

const struct table_sink replica_sink = { on_network, on_keys, on_node_list, on_synced };

static void take_assignments(struct replica *r, const Swarm__V1__Assignments *a)
{
    uint64_t key;

    for (size_t it = 0; a->complete && sw_map_next_key(&r->tasks, &it, &key) != NULL;) {
        if (!contains(a->kept, a->n_kept, key))
            put(&r->tasks, key, NULL);
    }
    for (size_t i = 0; i < a->n_removed; i++)
        put(&r->tasks, a->removed[i], NULL);
    for (size_t i = 0; i < a->n_tasks; i++)
        put(&r->tasks, a->tasks[i]->key, a->tasks[i]);
}

void replica_on_down(struct replica *r, const Swarm__V1__SessionDown *down)
{
    for (size_t i = 0; i < down->n_networks_gone; i++)
        remove_network(r, down->networks_gone[i]);
    if (down->assignments != NULL)
        take_assignments(r, down->assignments);
}

void replica_fini(struct replica *r)
{
    on_synced(r, NULL, 0);
    sw_map_fini(&r->networks);
    table_clear(&r->keys.live);
    table_clear(&r->keys.copy);
    table_clear(&r->node_list.live);
    table_clear(&r->node_list.copy);
    clear(&r->tasks);
    memset(r, 0, sizeof(*r));
}

size_t replica_count(const struct replica *r, uint64_t network, unsigned kind)
{
    const struct replica_slot *s = sw_map_get(&r->networks, network);

    return s != NULL ? s->live.entries[kind].len : 0;
}

/* ---- comparing ------------------------------------------------------------------------------- */

static const char *check_tasks(const struct replica *r, const struct view_node *n)
{
    size_t count = 0;

    sw_list_each(l, &n->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_node);
        const Swarm__V1__AssignedTask *has = sw_map_get(&r->tasks, t->o->key);
        SW_CLEANUP(pb_free_ptr) Swarm__V1__AssignedTask *want = NULL;

        if (!assign_is_for_node(t->t))
            continue;
        if (has == NULL)
            return "a task is missing";
        count++;
        /* The view forgets the name of a task that had ended when its service was removed. */
        if (view_task_service(t) == NULL && !tables_task_is_live(t->t) &&
            has->desired == t->t->desired)
            continue;
        want = expected_task(t);
        want->state = has->state; /* the node reports the state itself */
        /* A task is not sent again for a new label of its service. */
        while (want->n_service_labels > 0)
            pb_free(want->service_labels[--want->n_service_labels]);
        for (size_t i = 0; i < has->n_service_labels; i++)
            assert(pb_add(&want->n_service_labels, &want->service_labels,
                          pb_clone(has->service_labels[i])) == 0);
        /* A service does not keep the specifications of tasks that have ended. */
        if (!tables_task_is_live(t->t)) {
            pb_free(want->spec);
            want->spec = has->spec != NULL ? pb_clone(has->spec) : NULL;
        }
        if (!pb_equal(has, want))
            return "a task differs";
    }
    return count == r->tasks.len ? NULL : "a task was not removed";
}

static bool knows_all_members(const struct view *v, const Swarm__V1__NetworkTable *t, uint64_t node)
{
    for (size_t i = 0; i < t->n_endpoints; i++) {
        if (t->endpoints[i]->node == node)
            return true;
    }
    return view_node(v, node)->n->role == SWARM__V1__NODE_ROLE__MANAGER;
}

/* Adds the nodes that the table must list to @members. */
static const char *check_network(const struct replica_table *has, const struct view *v,
                                 const Swarm__V1__NetworkTable *t, const struct replica_expect *x,
                                 struct sw_map *members)
{
    bool reduced = t->ingress && x->large && !knows_all_members(v, t, x->node);
    Swarm__V1__NetworkTable settings = *t;
    size_t n_nodes = 0;

    settings.version = settings.n_endpoints = settings.n_services = settings.n_nodes = 0;
    if (!pb_equal(has->settings, &settings))
        return "the settings of a network differ";
    for (size_t i = 0; i < t->n_endpoints; i++) {
        uint64_t key = text_key(t->endpoints[i]->task_id);

        if (!pb_equal(sw_map_get(&has->entries[REPLICA_ENDPOINTS], key), t->endpoints[i]))
            return "an endpoint differs or is missing";
    }
    for (size_t i = 0; i < t->n_services; i++) {
        if (!pb_equal(sw_map_get(&has->entries[REPLICA_SERVICES], t->services[i]->key),
                      t->services[i]))
            return "a service differs or is missing";
    }
    for (size_t i = 0; i < t->n_nodes; i++) {
        uint64_t key = t->nodes[i]->key;

        if (reduced && key != x->node && !knows_all_members(v, t, key))
            continue;
        if (!pb_equal(sw_map_get(&has->entries[REPLICA_NODES], key), t->nodes[i]))
            return "a member differs or is missing";
        assert(sw_map_put(members, key, members) == 0);
        n_nodes++;
    }
    if (has->entries[REPLICA_ENDPOINTS].len != t->n_endpoints)
        return "an endpoint was not removed";
    if (has->entries[REPLICA_SERVICES].len != t->n_services)
        return "a service was not removed";
    return has->entries[REPLICA_NODES].len == n_nodes ? NULL : "a member was not removed";
}

static const char *check_networks(const struct replica *r, const struct view *v,
                                  const struct replica_expect *x, struct sw_map *members)
{
    size_t count = 0;

    sw_list_each(l, view_list(v, VIEW_NETWORK))
    {
        const Swarm__V1__Network *net = sw_list_entry(l, struct view_object, link)->msg;
        const struct replica_slot *s = sw_map_get(&r->networks, net->meta->key);
        SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkTable *want = NULL;
        const char *difference;

        if (net->vni == 0 || !tables_node_takes_part(view_node(v, x->node), net))
            continue;
        if (s == NULL)
            return "a network is missing";
        count++;
        want = expected_network(v, net);
        difference = check_network(&s->live, v, want, x, members);
        if (difference != NULL)
            return difference;
    }
    return count == r->networks.len ? NULL : "a network was not removed";
}

static const char *check_keys(const struct replica_table *has, const struct view *v,
                              const struct sw_map *members)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__DataPlaneKeys *epochs = tables_epochs(v);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__DataPlaneKeys *all = expected_keys(v);
    size_t count = 0;

    if (!pb_equal(has->settings, epochs))
        return "the epochs differ";
    for (size_t i = 0; i < all->n_peers; i++) {
        if (sw_map_get(members, all->peers[i]->node) == NULL)
            continue;
        if (!pb_equal(sw_map_get(&has->entries[REPLICA_NODES], all->peers[i]->node), all->peers[i]))
            return "a peer differs or is missing";
        count++;
    }
    return count == has->entries[REPLICA_NODES].len ? NULL : "a peer was not removed";
}

static const char *check_node_list(const struct sw_map *has, const struct view *v,
                                   const struct replica_expect *x)
{
    const Swarm__V1__Node *self = view_node(v, x->node)->n;
    bool reduced = x->large && self->role != SWARM__V1__NODE_ROLE__MANAGER &&
                   (self->description == NULL || self->description->n_images == 0);
    size_t count = 0;

    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const Swarm__V1__Node *n = sw_list_entry(l, struct view_object, link)->msg;
        const Swarm__V1__NodeListEntry want = cert_status_entry(n);
        const void *entry = sw_map_get(has, id_key(&want.node_id));

        if (entry == NULL && reduced && n->role != SWARM__V1__NODE_ROLE__MANAGER &&
            want.min_serial == 0)
            continue;
        if (!pb_equal(entry, &want))
            return "an entry of the node list differs or is missing";
        count++;
    }
    return count == has->len ? NULL : "a node was not removed from the node list";
}

const char *replica_check(const struct replica *r, const struct view *v,
                          const struct replica_expect *expect)
{
    SW_CLEANUP(sw_map_fini) struct sw_map members = { 0 };
    const char *difference = check_tasks(r, view_node(v, expect->node));

    if (difference == NULL)
        difference = check_networks(r, v, expect, &members);
    if (difference == NULL)
        difference = check_keys(&r->keys.live, v, &members);
    if (difference == NULL)
        difference = check_node_list(&r->node_list.live.entries[REPLICA_NODES], v, expect);
    return difference;
}
