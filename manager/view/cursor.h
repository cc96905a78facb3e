/* SPDX-License-Identifier: Apache-2.0
 * cursor.h - iterate over a list of the view across several turns of the event loop.
 *
 * A cursor returns objects in ascending order of keys, each at most once. It stays valid across
 * view_apply(), and continues in constant time even if the object that it returned last has been
 * deleted. Every open cursor adds one comparison to each deletion, so keep their number small. */
#ifndef SWARM_MANAGER_VIEW_CURSOR_H
#define SWARM_MANAGER_VIEW_CURSOR_H

#include "manager/view/view.h"

struct view_cursor { /* {0} is a closed cursor */
    struct sw_list link;
    struct view *view;
    enum view_kind kind;
    uint64_t owner;  /* key of the service or node whose tasks are listed; 0 for all of @kind */
    uint64_t key;    /* of the object that was returned last; 0 at the start */
    uint64_t anchor; /* key of a member of the list that is not after @key; 0 for the head */
    bool reset;      /* the view was cleared or restored from a snapshot while this was open */
};

/** view_cursor_open() - start before the first object of @kind. @v is borrowed until
 * view_cursor_close(). A cursor that is already open starts again. */
void view_cursor_open(struct view_cursor *c, const struct view *v, enum view_kind kind);
/** view_cursor_open_tasks() - like view_cursor_open(), for the tasks of the service or node with
 * key @owner. The list ends when the owner is removed. */
void view_cursor_open_tasks(struct view_cursor *c, const struct view *v, uint64_t owner);
/** view_cursor_close() - legal on a closed cursor. */
void view_cursor_close(struct view_cursor *c);
/** view_cursor_next() - advance. Return: the object, borrowed until the next view_apply(); NULL at
 * the end. A later call returns objects that were added since. */
struct view_object *view_cursor_next(struct view_cursor *c);

#endif
