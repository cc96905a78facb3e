/* SPDX-License-Identifier: Apache-2.0
 * reboots.h - make the problems that a planned reboot causes pending, until its record expires. Pure. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_REBOOTS_H
#define SWARM_MANAGER_STATUS_PROBLEMS_REBOOTS_H

#include <jansson.h>

#include "manager/view/view.h"

/** reboots_defer() - replace each problem in @list that has begun during the planned reboot of @node, and
 * may be caused by it, with a pending copy. @node may be NULL. @due_ms: as for problem_defer(). */
void reboots_defer(const struct view *v, const struct view_node *node, json_t *list, int64_t now_ms,
                   int64_t *due_ms);

#endif
