/* SPDX-License-Identifier: Apache-2.0
 * resource.h - stored objects whose payload is a message of a feature's own .proto file. Pure.
 *
 * A resource has a type, a name that is unique within the type, and the key, id and version of any
 * other object. Names are case-sensitive, and "" suits a type that has only one object. The store
 * does not interpret payloads. They may hold keys and passwords, so resources cause no events, and
 * no generic code prints them.
 *
 * Source: SwarmKit api/objects.proto (Resource). */
#ifndef SWARM_MANAGER_VIEW_RESOURCE_RESOURCE_H
#define SWARM_MANAGER_VIEW_RESOURCE_RESOURCE_H

#include "manager/view/txn.h"

/* Resource.type. The numbers are stored. */
enum resource_type {
    RESOURCE_BACKUP_SCHEDULE = 1,
    RESOURCE_BACKUP_STATUS = 2,
    RESOURCE_BACKUP_VOLUME = 3,
    RESOURCE_VOLUME_RESTORE = 4,

    RESOURCE_HOLD = 10,
    RESOURCE_RESTORE = 11,

    RESOURCE_CERTIFICATE = 30,
    RESOURCE_CERTIFICATE_ISSUERS = 31,

    RESOURCE_FLOATING_ADDRESS = 40,

    RESOURCE_REPLICATED_VOLUME = 50,

    RESOURCE_STACK = 60,
    RESOURCE_STACK_ITEM = 61,
    RESOURCE_STACK_MEMBER = 62,
    RESOURCE_STACK_CHUNK = 63, /* its payload is no message; see stack_chunk() */
    RESOURCE_STACK_REMOVED = 64,
    RESOURCE_STACK_CLAIMS = 65,

    RESOURCE_MACHINE = 70,

    RESOURCE_HOST_NAMES = 80,

    RESOURCE_TYPE_MAX = 255,
};

/* ---- reading: results are borrowed until the next view_apply(), and NULL if there is none ---- */

/** resource_find() - look up a resource by its name. */
const Swarm__V1__Resource *resource_find(const struct view *v, enum resource_type type,
                                         const char *name);
/** resource_by_key() - look up a resource by its Meta.key. */
const Swarm__V1__Resource *resource_by_key(const struct view *v, enum resource_type type,
                                           uint64_t key);
/** resource_after() - the first resource of @type whose key is greater than @key. */
const Swarm__V1__Resource *resource_after(const struct view *v, enum resource_type type,
                                          uint64_t key);
/* Iterates over the resources of one type, oldest first. Other types cost nothing. */
#define resource_each(r, v, type)                                                                  \
    for (const Swarm__V1__Resource *r = resource_after(v, type, 0); r != NULL;                     \
         r = resource_after(v, type, r->meta->key))

/**
 * resource_payload() - the decoded payload, which the view caches for each version
 * @r:    from @v or from a view_change of @v, but not a copy; may be NULL
 * @desc: the same for all resources of a type
 *
 * Return: the message, borrowed for as long as @r; NULL if @r is NULL or its payload is malformed.
 */
const void *resource_payload(const struct view *v, const Swarm__V1__Resource *r,
                             const ProtobufCMessageDescriptor *desc);
/** resource_get() - resource_payload() of resource_find(). */
const void *resource_get(const struct view *v, enum resource_type type, const char *name,
                         const ProtobufCMessageDescriptor *desc);

/** resource_changed() - for a view_observer: the resource of @type that @c has created, updated or
 * deleted. Return: c->after, or c->before for a deletion; NULL if @c is about something else. */
const Swarm__V1__Resource *resource_changed(const struct view_change *c, enum resource_type type);

/* ---- writing: @name and @payload are copied ---- */

/** resource_create() - add a resource. The transaction fails with SW_E_CONFLICT if the name is taken.
 * Return: the new key. */
uint64_t resource_create(struct txn *x, enum resource_type type, const char *name,
                         const void *payload);
/** resource_update() - replace the payload of @stored. The transaction fails with SW_E_SEQUENCE if
 * the resource has changed since. Of two updates in @x, the later one wins. */
void resource_update(struct txn *x, const Swarm__V1__Resource *stored, const void *payload);
/** resource_put() - resource_update() if @v has the resource, otherwise resource_create(). */
void resource_put(struct txn *x, const struct view *v, enum resource_type type, const char *name,
                  const void *payload);
/** resource_delete() - delete @stored, on the same condition as resource_update(). */
void resource_delete(struct txn *x, const Swarm__V1__Resource *stored);

/** resource_check_payload() - check @r if it is a replicated volume. No default can replace that record,
 * because only it says which copy is current. Any thread. Return: 0; SW_E_CORRUPT; -ENOMEM. */
[[nodiscard]] int resource_check_payload(const Swarm__V1__Resource *r, struct sw_err *err);

#endif
