/* SPDX-License-Identifier: Apache-2.0
 * orders.h - what the stages of the stored moves ask of a node. The dispatcher sends it. Pure. */
#ifndef SWARM_MANAGER_STORAGE_MOVE_ORDERS_H
#define SWARM_MANAGER_STORAGE_MOVE_ORDERS_H

#include "manager/volume/moving_volume.h"
#include "swarm/v1/volume_move.pb-c.h"

#define MOVE_STEP(x) SWARM__V1__VOLUME_MOVE_ORDER__STEP__##x

/** volume_move_orders() - the orders for the node with the key @node, which may be none.
 * Return: a message to release with pb_free(). */
Swarm__V1__VolumeMoveOrders *volume_move_orders(const struct view *v, uint64_t node);

/** volume_move_needs_image() - true if @node is the target of a move that is copying the volumes of
 * @t, and so may get the registry credentials for its image. */
bool volume_move_needs_image(const struct view *v, uint64_t node, const struct view_task *t);

#endif
