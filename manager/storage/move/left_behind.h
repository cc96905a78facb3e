/* SPDX-License-Identifier: Apache-2.0
 * left_behind.h - the volumes of services that a drain does not move. Pure. */
#ifndef SWARM_MANAGER_STORAGE_MOVE_LEFT_BEHIND_H
#define SWARM_MANAGER_STORAGE_MOVE_LEFT_BEHIND_H

#include "common/base/buf.h"
#include "manager/view/view.h"

/**
 * left_behind_describe() - append to @out what the drain of @node means for its volumes
 *
 * The text names the volumes and folders that services have used there and that stay there, and those
 * that are still to be moved, with the reason if that has failed. It says what happens to their tasks
 * and what the user can do. Nothing is appended if there are none, or if the node is not drained. For
 * a drained node, it reads all Volume objects.
 */
void left_behind_describe(const struct view *v, const struct view_node *node, struct sw_buf *out);

#endif
