/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/resource/resource.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "manager/view/view_private.h"
#include "proto/pb.h"
#include "swarm/v1/replication.pb-c.h"

#define KEY_BITS 56 /* in view.resources_by_type, below the type */

/* ---- indexes --------------------------------------------------------------------------------- */

static uint64_t type_key(uint32_t type, uint64_t key)
{
    return (uint64_t)type << KEY_BITS | key;
}

static uint64_t name_key(uint32_t type, const char *name)
{
    return sw_hash_bytes(name, strlen(name)) + type;
}

static bool is_named(const Swarm__V1__Resource *r, uint32_t type, const char *name)
{
    return r->type == type && strcmp(r->name, name) == 0;
}

int view_index_resource(struct view *v, struct view_object *o)
{
    const Swarm__V1__Resource *r = o->msg;

    if (sorted_add(&v->resources_by_type, type_key(r->type, o->key), o) < 0)
        return -ENOMEM;
    return sorted_add(&v->resources_by_name, name_key(r->type, r->name), o);
}

void view_unindex_resource(struct view *v, struct view_object *o)
{
    const Swarm__V1__Resource *r = o->msg;

    sorted_remove(&v->resources_by_type, type_key(r->type, o->key), o);
    sorted_remove(&v->resources_by_name, name_key(r->type, r->name), o);
}

int resource_check_payload(const Swarm__V1__Resource *r, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *record = NULL;

    if (r->type != RESOURCE_REPLICATED_VOLUME)
        return 0;
    if (pb_unpack_exact(&swarm__v1__replicated_volume__descriptor, r->payload.data, r->payload.len,
                        &record, err) == -ENOMEM)
        return err->code;
    if (record == NULL || record->config == NULL)
        return sw_err_set(err, SW_E_CORRUPT, "the record of replicated volume '%s' is malformed",
                          r->name);
    return 0;
}

int view_check_resource(const struct view *v, const Swarm__V1__Transaction *txn, size_t at,
                        struct sw_err *err)
{
    const Swarm__V1__Change *c = txn->changes[at];
    const Swarm__V1__Resource *r;
    const Swarm__V1__Resource *stored;
    bool taken;

    if (c->object_case != SWARM__V1__CHANGE__OBJECT_RESOURCE ||
        c->action == SWARM__V1__CHANGE__ACTION__DELETE)
        return 0;
    r = c->resource;
    if (r->type > RESOURCE_TYPE_MAX || r->meta->key >> KEY_BITS != 0)
        return sw_err_set(err, SW_E_INVALID, "resource with an invalid type or key");
    if (resource_check_payload(r, err) < 0) {
        if (err->code == -ENOMEM) /* the other managers do not refuse this transaction */
            sw_out_of_memory();
        return err->code;
    }
    stored = resource_find(v, r->type, r->name);
    if (c->action != SWARM__V1__CHANGE__ACTION__CREATE) {
        if (stored == NULL || stored->meta->key != r->meta->key)
            return sw_err_set(err, SW_E_INVALID, "the type and name of a resource can't change");
        return 0;
    }
    taken = stored != NULL;
    for (size_t i = 0; !taken && i < at; i++) {
        taken = txn->changes[i]->object_case == SWARM__V1__CHANGE__OBJECT_RESOURCE &&
                is_named(txn->changes[i]->resource, r->type, r->name);
    }
    if (taken)
        return sw_err_set(err, SW_E_CONFLICT,
                          "name conflicts with an existing object: '%s' already exists", r->name);
    return 0;
}

/* ---- reading --------------------------------------------------------------------------------- */

static const Swarm__V1__Resource *of_type(const struct view_object *o, enum resource_type type)
{
    const Swarm__V1__Resource *r = o != NULL && o->kind == VIEW_RESOURCE ? o->msg : NULL;

    return r != NULL && r->type == type ? r : NULL;
}

const Swarm__V1__Resource *resource_find(const struct view *v, enum resource_type type,
                                         const char *name)
{
    uint64_t key = name_key(type, name);
    struct sorted_position at = sorted_seek(&v->resources_by_name, key);
    const struct sorted_entry *e;

    while ((e = sorted_next(&v->resources_by_name, &at)) != NULL && e->key == key) {
        const struct view_object *o = e->value;

        if (is_named(o->msg, type, name))
            return o->msg;
    }
    return NULL;
}

const Swarm__V1__Resource *resource_by_key(const struct view *v, enum resource_type type,
                                           uint64_t key)
{
    return of_type(view_object(v, key), type);
}

const Swarm__V1__Resource *resource_after(const struct view *v, enum resource_type type,
                                          uint64_t key)
{
    struct sorted_position at = sorted_seek(&v->resources_by_type, type_key(type, key) + 1);
    const struct sorted_entry *e = sorted_next(&v->resources_by_type, &at);

    return e != NULL && key >> KEY_BITS == 0 ? of_type(e->value, type) : NULL;
}

const void *resource_payload(const struct view *v, const Swarm__V1__Resource *r,
                             const ProtobufCMessageDescriptor *desc)
{
    struct sw_map *cache = (struct sw_map *)(uintptr_t)&v->payloads;
    ProtobufCMessage *payload;
    struct sw_err err;

    if (r == NULL)
        return NULL;
    payload = sw_map_get(cache, (uintptr_t)r);
    if (payload == NULL) {
        int rc = pb_unpack_exact(desc, r->payload.data, r->payload.len, &payload, &err);

        if (rc == -ENOMEM) /* NULL would make the caller act as if there were no such resource */
            sw_out_of_memory();
        if (rc < 0)
            return NULL;
        sw_map_set(cache, (uintptr_t)r, payload);
    }
    assert(payload->descriptor == desc);
    return payload;
}

const void *resource_get(const struct view *v, enum resource_type type, const char *name,
                         const ProtobufCMessageDescriptor *desc)
{
    return resource_payload(v, resource_find(v, type, name), desc);
}

const Swarm__V1__Resource *resource_changed(const struct view_change *c, enum resource_type type)
{
    const Swarm__V1__Resource *r = c->after != NULL ? c->after : c->before;

    return c->kind == VIEW_RESOURCE && r->type == type ? r : NULL;
}

/* ---- writing --------------------------------------------------------------------------------- */

uint64_t resource_create(struct txn *x, enum resource_type type, const char *name,
                         const void *payload)
{
    Swarm__V1__Resource *r = pb_new(&swarm__v1__resource__descriptor);

    r->type = type;
    pb_set_string(&r->name, name);
    pb_set_packed(&r->payload, payload);
    return txn_create(x, VIEW_RESOURCE, r);
}

void resource_update(struct txn *x, const Swarm__V1__Resource *stored, const void *payload)
{
    Swarm__V1__Resource *r = pb_clone(stored);

    pb_set_packed(&r->payload, payload);
    txn_update(x, VIEW_RESOURCE, r);
}

void resource_put(struct txn *x, const struct view *v, enum resource_type type, const char *name,
                  const void *payload)
{
    const Swarm__V1__Resource *stored = resource_find(v, type, name);

    if (stored != NULL)
        resource_update(x, stored, payload);
    else
        (void)resource_create(x, type, name, payload);
}

void resource_delete(struct txn *x, const Swarm__V1__Resource *stored)
{
    txn_delete(x, VIEW_RESOURCE, stored);
}
