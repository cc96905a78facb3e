/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/replicated/record.h"

#include <assert.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/units.h"
#include "common/rules/task_status.h"
#include "manager/volume/record.h"
#include "proto/pb.h"
#include "proto/replica_config.h"

#define MIB            ((uint64_t)1 << 20)
#define NAME_CHARS_MAX 200 /* as for a local volume */
#define MARKER_PREFIX  "/replaced/"
#define ALPHANUMERIC   "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

const Swarm__V1__ReplicatedVolume *replicated_volume_of(const struct view *v,
                                                        const Swarm__V1__Resource *r)
{
    const Swarm__V1__ReplicatedVolume *record =
        resource_payload(v, r, &swarm__v1__replicated_volume__descriptor);

    /* resource_check_payload() has refused any other transaction or snapshot. */
    assert(r == NULL || (record != NULL && record->config != NULL));
    return record;
}

const Swarm__V1__ReplicatedVolume *replicated_volume_find(const struct view *v, const char *name)
{
    if (name[0] == '/')
        return NULL;
    return replicated_volume_of(v, resource_find(v, RESOURCE_REPLICATED_VOLUME, name));
}

const Swarm__V1__ReplicatedVolume *replicated_volume_find_removed(const struct view *v,
                                                                  const char *id)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("/%s", id);

    return replicated_volume_of(v, resource_find(v, RESOURCE_REPLICATED_VOLUME, name));
}

bool replicated_volumes_exist(const struct view *v)
{
    return resource_after(v, RESOURCE_REPLICATED_VOLUME, 0) != NULL;
}

size_t replicated_volumes_count(const struct view *v)
{
    size_t n = 0;

    replicated_volume_each(r, v) n++;
    return n;
}

bool replicated_volumes_on(const struct view *v, uint64_t node)
{
    replicated_volume_each(r, v)
    {
        if (replicated_volume_is_member(replicated_volume_of(v, r), node))
            return true;
    }
    return false;
}

uint64_t replicated_volume_primary_in(const Swarm__V1__Resource *r)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *record = NULL;
    struct sw_err err;

    if (r == NULL || pb_unpack(&swarm__v1__replicated_volume__descriptor, r->payload.data,
                               r->payload.len, &record, &err) < 0)
        return 0;
    return record->config->primary;
}

bool replicated_volume_is_member(const Swarm__V1__ReplicatedVolume *record, uint64_t node)
{
    return node != 0 && (record->config->primary == node || record->config->standby == node);
}

bool replicated_volume_is_confirmed(const struct view *v, const Swarm__V1__ReplicatedVolume *record)
{
    return record->restored_ns == view_cluster(v)->restored_ns;
}

bool replicated_volume_is_paired(const Swarm__V1__ReplicatedVolume *record)
{
    const Swarm__V1__ReplicaConfig *c = record->config;

    return (c->state == REPLICA_STATE(PROTECTED) || c->state == REPLICA_STATE(SWITCHING)) &&
           !c->disconnect;
}

bool key_set_has(const uint64_t *v, size_t n, uint64_t key)
{
    for (size_t i = 0; i < n; i++) {
        if (v[i] == key)
            return true;
    }
    return false;
}

void key_set_add(uint64_t **v, size_t *n, uint64_t key)
{
    if (key_set_has(*v, *n, key))
        return;
    sw_array_grow(*v, *n, 1);
    (*v)[(*n)++] = key;
}

bool replicated_volume_has_failed_on(const Swarm__V1__ReplicatedVolume *record, uint64_t node)
{
    return key_set_has(record->failed_primaries, record->n_failed_primaries, node);
}

void replicated_volume_note_failover(Swarm__V1__ReplicatedVolume *record, uint64_t node)
{
    if (node != 0)
        key_set_add(&record->failed_primaries, &record->n_failed_primaries, node);
}

static const char *state_of_pair(const Swarm__V1__ReplicatedVolume *record)
{
    const Swarm__V1__ReplicaConfig c = replica_in_effect(record->config);

    if (c.keep != 0 && c.keep == record->kept)
        return "differing";
    if (record->degraded_ns != 0 || c.disconnect)
        return "degraded";
    if (c.doubted || !c.proven)
        return "unverified";
    return record->pinned ? "pinned" : "protected";
}

const char *replicated_volume_state(const struct view *v, const Swarm__V1__ReplicatedVolume *record)
{
    static const char *const names[] = { "pending",   "creating",  "single",     "syncing",
                                         "protected", "switching", "recovering", "removing" };
    const Swarm__V1__ReplicaConfig *c = record->config;

    if ((size_t)c->state >= SW_ARRAY_LEN(names))
        return "unknown";
    if (c->state != REPLICA_STATE(REMOVING) && !replicated_volume_is_confirmed(v, record))
        return "verifying";
    if (c->state <= REPLICA_STATE(CREATING) || c->state == REPLICA_STATE(REMOVING) ||
        (c->state == REPLICA_STATE(RECOVERING) && !volume_node_is_down(view_node(v, c->primary)) &&
         !volume_node_is_down(view_node(v, c->standby))))
        return names[c->state];
    if (record->damaged)
        return "damaged";
    if (replicated_volume_is_lost(record))
        return "unavailable";
    if (record->frozen)
        return "frozen";
    return c->state == REPLICA_STATE(PROTECTED) ? state_of_pair(record) : names[c->state];
}

int replicated_volume_check_name(const char *name, struct sw_err *err)
{
    size_t len = strspn(name, ALPHANUMERIC "_.-");

    if (name[len] == '\0' && len >= 2 && len <= NAME_CHARS_MAX && strspn(name, ALPHANUMERIC) > 0)
        return 0;
    return sw_err_set(err, SW_E_INVALID,
                      "a replicated volume needs a name of 2 to %d characters that matches "
                      "[a-zA-Z0-9][a-zA-Z0-9_.-]+",
                      NAME_CHARS_MAX);
}

int replicated_volume_parse_size(const char *text, uint64_t *bytes, struct sw_err *err)
{
    int64_t n;

    if (sw_size_parse(text, &n) < 0 || n < (int64_t)REPLICATED_MIN_BYTES ||
        n > (int64_t)REPLICATED_MAX_BYTES)
        return sw_err_set(err, SW_E_INVALID,
                          "invalid size \"%.40s\": a replicated volume has from 16M to 15T", text);
    *bytes = ((uint64_t)n + MIB - 1) / MIB * MIB;
    return 0;
}

int replicated_volume_parse_options(Swarm__V1__Label *const *options, size_t n, uint64_t *bytes,
                                    struct sw_err *err)
{
    uint64_t size = 0;

    for (size_t i = 0; i < n; i++) {
        if (strcmp(options[i]->key, "size") != 0)
            return sw_err_set(err, SW_E_INVALID,
                              "invalid option \"%.40s\": a replicated volume has only \"size\"",
                              options[i]->key);
        if (replicated_volume_parse_size(options[i]->value, &size, err) < 0)
            return err->code;
    }
    *bytes = size;
    return 0;
}

const struct view_node *replicated_volume_namesake(const struct view *v, const char *name,
                                                   uint64_t except)
{
    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const struct view_node *node = view_as_node(sw_list_entry(l, struct view_object, link));

        if (node->o->key != except && local_volume_on(node, name) != NULL)
            return node;
    }
    return NULL;
}

const Swarm__V1__VolumeCopy *replicated_volume_local_data(const struct view *v, const char *name)
{
    const Swarm__V1__Volume *local = volume_record(v, name);

    for (size_t i = 0; local != NULL && i < local->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = local->copies[i];

        if (copy->has_data && !copy->outdated && copy->loss != VOLUME_LOSS(REMOVED_BY_USER))
            return copy;
    }
    return NULL;
}

int replicated_volume_check_network(const struct view *v, struct sw_err *err)
{
    sw_list_each(l, view_list(v, VIEW_NETWORK))
    {
        const Swarm__V1__Network *n = sw_list_entry(l, struct view_object, link)->msg;

        if (n->spec->ingress && n->spec->encrypted)
            return 0;
    }
    return sw_err_set(err, SW_E_PRECONDITION,
                      "replication needs an encrypted ingress network, and this swarm has none");
}

bool replicated_volume_is_lost(const Swarm__V1__ReplicatedVolume *record)
{
    return record != NULL && (record->unavailable_reason == SW_REASON_REPLICA_UNAVAILABLE ||
                              record->unavailable_reason == SW_REASON_REPLICA_UNSUPPORTED);
}

static void forget_copies(const struct view *v, const Swarm__V1__Resource *r, bool from_local,
                          struct txn *x)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *old = pb_clone(replicated_volume_of(v, r));
    Swarm__V1__ReplicatedVolume record = SWARM__V1__REPLICATED_VOLUME__INIT;
    Swarm__V1__ReplicaConfig config = SWARM__V1__REPLICA_CONFIG__INIT;

    replicated_volume_note_failover(old, old->config->primary);
    record.failed_primaries = old->failed_primaries;
    record.n_failed_primaries = old->n_failed_primaries;
    record.config = &config;
    record.labels = old->labels;
    record.n_labels = old->n_labels;
    record.size_bytes = old->size_bytes;
    record.grows = old->grows;
    record.restored_ns = view_cluster(v)->restored_ns;
    record.from_local = from_local;
    resource_update(x, r, &record);
}

void replicated_volume_mark_replaced(const struct view *v, const char *id, uint64_t *nodes,
                                     size_t n, struct txn *x)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf(MARKER_PREFIX "%s", id);
    Swarm__V1__ReplicatedVolume marker = SWARM__V1__REPLICATED_VOLUME__INIT;
    Swarm__V1__ReplicaConfig config = SWARM__V1__REPLICA_CONFIG__INIT;

    if (id[0] == '\0' || replicated_volume_is_replaced(v, id))
        return;
    config.state = REPLICA_STATE(REMOVING);
    marker.config = &config;
    marker.id = name + strlen(MARKER_PREFIX);
    marker.former = nodes;
    marker.n_former = n;
    (void)resource_create(x, RESOURCE_REPLICATED_VOLUME, name, &marker);
}

bool replicated_volume_is_replaced(const struct view *v, const char *id)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf(MARKER_PREFIX "%s", id);

    return resource_find(v, RESOURCE_REPLICATED_VOLUME, name) != NULL;
}

bool replicated_volume_is_marker(const Swarm__V1__Resource *r)
{
    return strncmp(r->name, MARKER_PREFIX, strlen(MARKER_PREFIX)) == 0;
}

void replicated_volume_rebuild(const struct view *v, const char *name, struct txn *x)
{
    const Swarm__V1__ReplicatedVolume *old = replicated_volume_find(v, name);
    SW_CLEANUP(sw_free_ptr) uint64_t *nodes = NULL;
    size_t n = 0;

    assert(old != NULL);
    nodes = sw_calloc(old->n_former + 2, sizeof(*nodes));
    for (; n < old->n_former; n++)
        nodes[n] = old->former[n];
    if (old->config->primary != 0)
        nodes[n++] = old->config->primary;
    if (old->config->standby != 0)
        nodes[n++] = old->config->standby;
    replicated_volume_mark_replaced(v, old->id, nodes, n, x);
    forget_copies(v, resource_find(v, RESOURCE_REPLICATED_VOLUME, name), true, x);
}

void replicated_volumes_reset(const struct view *v, struct txn *x)
{
    replicated_volume_each(r, v)
    {
        const Swarm__V1__ReplicatedVolume *old = replicated_volume_of(v, r);

        if (old->config->state == REPLICA_STATE(REMOVING) || old->to_local != 0)
            resource_delete(x, r);
        else
            forget_copies(v, r, old->from_local || old->config->state > REPLICA_STATE(CREATING), x);
        txn_mark(x);
    }
}

bool replicated_volume_may_not_fail_over(const struct view *v,
                                         const Swarm__V1__ReplicatedVolume *record)
{
    const char *state = replicated_volume_state(v, record);

    return strcmp(state, "pinned") == 0 || strcmp(state, "unverified") == 0;
}
