/* SPDX-License-Identifier: Apache-2.0
 * awaited_move.h - why a service is still on a node that its constraints exclude. Pure. */
#ifndef SWARM_MANAGER_STATUS_WHY_AWAITED_MOVE_H
#define SWARM_MANAGER_STATUS_WHY_AWAITED_MOVE_H

#include "common/base/buf.h"
#include "manager/view/view.h"

enum awaited_move { AWAITED_MOVE_NONE, AWAITED_MOVE_UNDER_WAY, AWAITED_MOVE_BLOCKED };

/** awaited_move_explain() - if a task of @s stays with its data on such a node, or waits for it, append that to @out,
 * for a blocked move with the cause and the ways out. It reads the tasks of @s, and in that case all Volume objects. */
enum awaited_move awaited_move_explain(const struct view *v, const struct view_service *s,
                                       struct sw_buf *out);

#endif
