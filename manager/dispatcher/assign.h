/* SPDX-License-Identifier: Apache-2.0
 * assign.h - a task as its node needs it: references resolved, spec included. Pure. */
#ifndef SWARM_MANAGER_DISPATCHER_ASSIGN_H
#define SWARM_MANAGER_DISPATCHER_ASSIGN_H

#include <stdbool.h>

#include "manager/view/view.h"
#include "swarm/v1/dispatcher.pb-c.h"

/** assign_is_for_node() - does the task's node have to know it (state >= ASSIGNED)? */
bool assign_is_for_node(const Swarm__V1__Task *t);

/* An AssignedTask whose fields point into the view or into this struct. It is valid until the view
 * changes, must not be copied, and is not freed. */
struct assign_view {
    Swarm__V1__AssignedTask task;
    char name[256];
    char service_id[SW_ID_CHARS + 1];
};

void assign_view_init(struct assign_view *a);
/** assign_view_common() - set the fields that the tasks of one service and specification share. A
 * task whose service is gone has no specification: it can only be stopped. */
void assign_view_common(struct assign_view *a, const struct view_task *t);
/** assign_view_own() - set the other fields. */
void assign_view_own(struct assign_view *a, const struct view_task *t);

/** assign_differs() - does the change matter to the node? Reported statuses do not. */
bool assign_differs(const Swarm__V1__Task *before, const Swarm__V1__Task *after);

/** assign_reloads() - true if this change of a service replaces files in its running tasks, or
 * begins or ends the reports of their ports. Either argument may be NULL. */
bool assign_reloads(const Swarm__V1__Service *before, const Swarm__V1__Service *after);

#endif
