/* SPDX-License-Identifier: Apache-2.0
 * view_private.h - what the files of the view share. */
#ifndef SWARM_MANAGER_VIEW_VIEW_PRIVATE_H
#define SWARM_MANAGER_VIEW_VIEW_PRIVATE_H

#include "manager/view/sorted.h"
#include "manager/view/view.h"

/* The richer structures live in the same allocation as their view_object. */
struct object_service {
    struct view_service svc;
    struct sorted samples; /* see links.c */
    struct view_object o;  /* last: it ends in the name */
};

struct object_node {
    struct view_node node;
    struct sorted samples;
    struct view_object o;
};

struct object_task {
    struct view_task task;
    struct view_object o;
};

struct view {
    struct sw_list objects[VIEW_KINDS];
    size_t counts[VIEW_KINDS];
    struct sw_map by_key;               /* all objects except tasks */
    struct sorted in_order[VIEW_KINDS]; /* by key */
    struct sorted by_id[VIEW_KINDS];    /* by the first 8 bytes of the id */
    struct sw_map by_name[VIEW_KINDS];  /* view_object.name; tasks have none */
    struct sw_map uses;      /* key of a network, secret or config -> references from services */
    struct sw_map origins;   /* hash of the encoding -> the origin that tasks share */
    struct sw_list managers; /* view_node.of_managers */
    struct sw_map node_addresses; /* see node_index.c */
    struct sw_map revision_uses;  /* view_revision_key() -> current and previous specifications */
    struct sorted revisions;      /* key of a secret or config -> its earlier revisions */
    struct sorted resources_by_type;
    struct sorted resources_by_name;
    struct sw_map payloads; /* address of a Resource -> its decoded payload, once it was read */
    struct sw_list observers;
    struct sw_list cursors; /* view_cursor.link */
    uint64_t index;
    uint64_t time_ns; /* of the newest transaction known */
    uint64_t next_key;
};

/* view_add() - insert a new object; @msg is owned when it succeeds. */
[[nodiscard]] int view_add(struct view *v, enum view_kind kind, void *msg,
                           struct view_object **out);
/* view_remove() - take an object out. Return: its message, for view_free_message(). */
void *view_remove(struct view *v, struct view_object *o);
/* view_replace() - give an object a new message, which is owned on success. A new name moves the
 * object in memory. @old: returned, for view_free_message(). Return: 0 or -ENOMEM. */
[[nodiscard]] int view_replace(struct view *v, struct view_object *o, void *msg, void **old);
/* view_free_message() - free a message that the view has owned. NULL is legal. */
void view_free_message(struct view *v, enum view_kind kind, void *msg);
/* view_notify_change(), view_notify_commit() - apply.c: call the observers. */
void view_notify_change(struct view *v, const struct view_change *c);
void view_notify_commit(struct view *v);

/* view_link_service(), view_link_node() - links.c: move @t to another list, or with NULL to none. */
void view_link_service(struct view_task *t, struct view_service *s);
void view_link_node(struct view_task *t, struct view_node *n);
/* view_move_tasks() - links.c: move all tasks of a service or node to @to, which may be NULL. */
void view_move_tasks(struct view_object *from, struct view_object *to);

/* view_share_origin() - origin.c: replace the origin of @t, if it has one, by an equal one that
 * tasks share. Return: 0; -ENOMEM, and @t is unchanged. */
[[nodiscard]] int view_share_origin(struct view *v, Swarm__V1__Task *t);
/* view_release_origin() - origin.c: take the shared origin, if any, out of @t. */
void view_release_origin(struct view *v, Swarm__V1__Task *t);

static inline uint64_t view_revision_key(uint64_t key, uint64_t number)
{
    return sw_hash_u64(key) ^ number;
}

/* view_count_uses() - refs.c: add @delta, 1 or -1, to the counts of what @s refers to.
 * Return: 0; -ENOMEM, only when adding. */
[[nodiscard]] int view_count_uses(struct view *v, const Swarm__V1__Service *s, int delta);
/* view_check_refs() - refs.c: of one change of @txn. Return: 0; SW_E_NOT_FOUND; SW_E_PRECONDITION.
 */
[[nodiscard]] int view_check_refs(const struct view *v, const Swarm__V1__Transaction *txn,
                                  const Swarm__V1__Change *c, struct sw_err *err);
/* view_cursors_unlink() - cursor.c: call it before @o is taken out of any list. */
void view_cursors_unlink(struct view *v, const struct view_object *o);
/* view_cursors_reset() - cursor.c: all objects were removed or replaced. */
void view_cursors_reset(struct view *v);
/* view_index_node() - node_index.c: index @node by the message @n. If it was indexed before, that
 * was by node->n. Return: 0; -ENOMEM, and nothing has changed. */
[[nodiscard]] int view_index_node(struct view *v, struct view_node *node, const Swarm__V1__Node *n);
/** view_unindex_node() - call it while node->n is still the message by which @node was indexed.
 */
void view_unindex_node(struct view *v, struct view_node *node);
void view_clear_node_index(struct view *v);

/* view_index_resource() - resource/resource.c: index @o by its type and name. Return: 0; -ENOMEM. */
[[nodiscard]] int view_index_resource(struct view *v, struct view_object *o);
void view_unindex_resource(struct view *v, struct view_object *o);
/* view_check_resource() - check the type and name if change @at of @txn writes a resource.
 * Return: 0; SW_E_CONFLICT; SW_E_INVALID. */
[[nodiscard]] int view_check_resource(const struct view *v, const Swarm__V1__Transaction *txn,
                                      size_t at, struct sw_err *err);

/** view_set_change_object() - make @c carry @msg, which is owned. */
void view_set_change_object(Swarm__V1__Change *c, enum view_kind kind, void *msg);

#endif
