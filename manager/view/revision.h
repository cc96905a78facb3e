/* SPDX-License-Identifier: Apache-2.0
 * revision.h - the contents that a secret or config has had.
 *
 * How it works. A secret keeps its name, id and key for life, and holds its newest content. A
 * service's reference names a revision, so that new content is a change of the specification like
 * any other: it is rolled out, watched and rolled back. What a secret held before is kept in an
 * object of the same kind without a name, which no user sees, until no service names it.
 *
 * Pure. Pointers are borrowed from what was passed in. */
#ifndef SWARM_MANAGER_VIEW_REVISION_H
#define SWARM_MANAGER_VIEW_REVISION_H

#include "manager/view/txn.h"

/* A Secret or a Config, alike. */
struct revision_fields {
    Swarm__V1__Annotations **annotations;
    ProtobufCBinaryData *data;
    char **templating;
    Swarm__V1__Lineage **lineage;
};
struct revision_fields revision_fields(enum view_kind kind, void *msg);

/** revision_held() - which one the secret or config @o holds, from 1. */
uint64_t revision_held(const struct view_object *o);
/** revision_owner() - key of the object whose earlier content @msg keeps; 0 for all other objects,
 * of whatever kind. */
uint64_t revision_owner(enum view_kind kind, const void *msg);
/** revision_find() - what holds revision @number of the secret or config @key. NULL: nothing. */
const struct view_object *revision_find(const struct view *v, uint64_t key, uint64_t number);

/* A SecretReference or a ConfigReference, alike. */
struct revision_ref {
    uint64_t key;
    uint64_t number; /* 0: there is no such reference */
    Swarm__V1__Revision **revision;
};
/** revision_refs(), revision_ref_at() - those of @t, which may be NULL; secrets first. */
size_t revision_refs(const Swarm__V1__TaskSpec *t);
struct revision_ref revision_ref_at(const Swarm__V1__TaskSpec *t, size_t i);
/** revision_ref_to() - the first one to @key; all of them name the same revision. */
struct revision_ref revision_ref_to(const Swarm__V1__TaskSpec *t, uint64_t key);

/** revision_sweep() - delete the earlier contents that no current or previous specification names,
 * nor a task that is to run, and those whose owner is gone. */
void revision_sweep(const struct view *v, struct txn *x);

/** revision_expand() - part of view_expand(). An object that is to keep an earlier content is
 * proposed empty and filled here: no entry has room for two configs. Return: 0 or -ENOMEM. */
int revision_expand(const struct view *v, Swarm__V1__Change *c);

#endif
