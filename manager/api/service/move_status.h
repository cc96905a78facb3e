/* SPDX-License-Identifier: Apache-2.0
 * move_status.h - tell a waiting client that a service is still on a node that its constraints exclude.
 *
 * The move of its volumes is no part of the stored update, because a changed node causes it too. But
 * UpdateStatus is the only field that makes Docker's client wait, or end with a reason. */
#ifndef SWARM_MANAGER_API_SERVICE_MOVE_STATUS_H
#define SWARM_MANAGER_API_SERVICE_MOVE_STATUS_H

#include <jansson.h>

#include "manager/view/view.h"

/** move_status_add() - while a task of @s stays with its data on such a node, show an update in progress in
 * @service, its JSON. If the data cannot be moved, show a paused one. It reads the tasks of @s, and in that case
 * all Volume objects, so it is not for lists. */
void move_status_add(json_t *service, const struct view *v, const struct view_service *s);

#endif
