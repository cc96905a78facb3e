/* SPDX-License-Identifier: Apache-2.0
 * stack.h - read the stored stacks and their revisions. manager/api/stack and manager/stack write them. Pure.
 *
 * Results are borrowed until the next view_apply(), and NULL if there is none. Items have the content of
 * secrets and the values of variables. */
#ifndef SWARM_MANAGER_VIEW_STACK_STACK_H
#define SWARM_MANAGER_VIEW_STACK_STACK_H

#include "manager/view/key_queue.h"
#include "manager/view/resource/resource.h"
#include "swarm/v1/stack.pb-c.h"

#define STACK_REVISIONS_MAX 10 /* the last two that worked are kept beyond them */

#define STACK_KIND(name)   SWARM__V1__STACK_ATTEMPT__KIND__##name
#define STACK_PHASE(name)  SWARM__V1__STACK_ATTEMPT__PHASE__##name
#define STACK_HOLD(name)   SWARM__V1__STACK_FAILURE__HOLD__##name
#define STACK_ORIGIN(name) SWARM__V1__STACK_REVISION__ORIGIN__##name
#define STACK_RESULT(name) SWARM__V1__STACK_REVISION__RESULT__##name

#define STACK_REPLICATION(name) SWARM__V1__STACK__REPLICATION__##name

/** stack_of() - the payload of @r, a RESOURCE_STACK or NULL. It always has an attempt. */
const Swarm__V1__Stack *stack_of(const struct view *v, const Swarm__V1__Resource *r);
/** stack_find() - the stack @name. */
const Swarm__V1__Stack *stack_find(const struct view *v, const char *name);
/** stack_name_of() - the value of the stack's label in @a, which may be NULL. */
const char *stack_name_of(const Swarm__V1__Annotations *a);

/** stack_owns() - true if the labels @a, which may be NULL, name @stack. False if @stack is NULL. */
bool stack_owns(const char *stack, const Swarm__V1__Annotations *a);
/** stack_revision() - the revision @number of @s, which may be NULL. */
Swarm__V1__StackRevision *stack_revision(const Swarm__V1__Stack *s, uint64_t number);
/** stack_has_completed() - true if the service @name is among the completed ones of @r, which may be NULL. */
bool stack_has_completed(const Swarm__V1__StackRevision *r, const char *name);
/** stack_previous() - where a rollback without a number leads: the newest revision that has worked and differs
 * from the target. The way back from a rollback begins below the revision that it has restored. */
const Swarm__V1__StackRevision *stack_previous(const Swarm__V1__Stack *s);

/** stack_manifest() - the manifest of the revision @number of @s. Never NULL: it is empty if there is none. */
const Swarm__V1__StackManifest *stack_manifest(const struct view *v, const Swarm__V1__Stack *s,
                                               uint64_t number);
/** stack_item() - the item with @key. */
const Swarm__V1__StackItem *stack_item(const struct view *v, uint64_t key);
/** stack_service() - the item with @key, if it is a service. */
const Swarm__V1__StackService *stack_service(const struct view *v, uint64_t key);
/** stack_service_at() - likewise the number @i of the services of @m, followed by the kept ones. */
const Swarm__V1__StackService *stack_service_at(const struct view *v,
                                                const Swarm__V1__StackManifest *m, size_t i);

/** stack_target_has() - true if the target revision of @s has the service @item; with @or_kept, also as a kept one. */
bool stack_target_has(const struct view *v, const Swarm__V1__Stack *s, uint64_t item, bool or_kept);

/** stack_pin_images() - set the images of the record @edit, from its revisions that have worked. */
void stack_pin_images(const struct view *v, Swarm__V1__Stack *edit);

/** stack_member() - what the last deploy has written to @s. NULL if no deploy has. */
const Swarm__V1__StackMember *stack_member(const struct view *v, const Swarm__V1__Service *s);
/** stack_has_changed() - true if the requested revision of @s has changed the service of @m, which may be NULL, or has run it. To start
 * replicas again that had ended is no change. */
bool stack_has_changed(const Swarm__V1__Stack *s, const Swarm__V1__StackMember *m);
/** stack_member_item() - what a stack has last written to @s; NULL if none has. */
const Swarm__V1__StackService *stack_member_item(const struct view *v, const Swarm__V1__Service *s);
/** stack_fingerprint() - a hash of @spec that no restart, rotation of a secret or new credentials change.
 * With @keeps_replicas, nor does scaling. It is stored. */
uint64_t stack_fingerprint(const Swarm__V1__ServiceSpec *spec, bool keeps_replicas);
/** stack_service_is_modified() - true unless @s has the specification that a deploy has given it. */
bool stack_service_is_modified(const struct view *v, const Swarm__V1__Service *s);

/** stack_object_is_used() - true if the specification of any service has the network, secret or config @key. */
bool stack_object_is_used(const struct view *v, uint64_t key);

/** stack_chunk_count() - the number of chunks that @secret lists; 0 unless it is an index (common/project/chunks.h). */
size_t stack_chunk_count(const Swarm__V1__Secret *secret);
/** stack_chunk() - the chunk @i of @index. It is named after its digest, and its payload is its zlib stream. */
const Swarm__V1__Resource *stack_chunk(const struct view *v, const Swarm__V1__Secret *index,
                                       size_t i);
/** stack_has_chunks() - whether all chunks are stored that @secret lists, if any. */
bool stack_has_chunks(const struct view *v, const Swarm__V1__Secret *secret);

/** stack_list_services() - append the keys of the services with the label of the stack @name to @out, oldest
 * first. It reads all services of the cluster. */
void stack_list_services(const struct view *v, const char *name, struct keys *out);

#endif
