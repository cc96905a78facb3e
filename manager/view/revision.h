/* SPDX-License-Identifier: Apache-2.0
 * revision.h - revisions of the content of secrets and configs. Pure.
 *
 * How it works. A secret keeps its name, id and key for its whole life and holds its newest
 * content. A service refers to a particular revision, so new content is an ordinary change of the
 * specification: it is rolled out, monitored and rolled back like any other. Each earlier content
 * is kept in a hidden, unnamed object of the same kind until no service refers to it.
 *
 * Returned pointers are borrowed from the arguments. */
#ifndef SWARM_MANAGER_VIEW_REVISION_H
#define SWARM_MANAGER_VIEW_REVISION_H

#include "manager/view/txn.h"

/* The fields that Secret and Config have in common. */
struct revision_fields {
    Swarm__V1__Annotations **annotations;
    ProtobufCBinaryData *data;
    char **templating;
    Swarm__V1__Lineage **lineage;
};
struct revision_fields revision_fields(enum view_kind kind, void *msg);

/** revision_held() - the number of the revision that the secret or config @o holds, starting at
 * 1. */
uint64_t revision_held(const struct view_object *o);
/** revision_owner() - if @msg holds an earlier revision, the key of the object that it belongs to;
 * otherwise 0. @msg may be of any kind. */
uint64_t revision_owner(enum view_kind kind, const void *msg);
/** revision_find() - the object that holds revision @number of the secret or config @key, or
 * NULL. */
const struct view_object *revision_find(const struct view *v, uint64_t key, uint64_t number);

/* The fields that SecretReference and ConfigReference have in common. */
struct revision_ref {
    uint64_t key;
    uint64_t number; /* 0 if there is no such reference */
    Swarm__V1__Revision **revision;
};
/** revision_refs(), revision_ref_at() - count and get the references of @t, secrets first.
 * revision_refs() accepts NULL. */
size_t revision_refs(const Swarm__V1__TaskSpec *t);
struct revision_ref revision_ref_at(const Swarm__V1__TaskSpec *t, size_t i);
/** revision_ref_to() - the first reference of @t to @key. All references to one key have the same
 * revision. */
struct revision_ref revision_ref_to(const Swarm__V1__TaskSpec *t, uint64_t key);

/** revision_sweep() - delete the earlier revisions whose owner is gone, and those that are not used
 * by a current or previous specification, by the target of an automatic rollback, or by a task that
 * should be running. */
void revision_sweep(const struct view *v, struct txn *x);

/** revision_expand() - part of view_expand(): copy the owner's content into a new object for an
 * earlier revision. That object is proposed empty, because two configs may not fit in one log
 * entry. */
void revision_expand(const struct view *v, Swarm__V1__Change *c);

#endif
