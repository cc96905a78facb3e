/* SPDX-License-Identifier: Apache-2.0
 * failed_drain.h - a drain that should move a volume, but cannot. Pure.
 *
 * It is derived from the stored moves. It lasts while the move is retried, and ends when the volume
 * has left, no service wants it moved any more, or a user has canceled the move or the drain. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_FAILED_DRAIN_H
#define SWARM_MANAGER_STATUS_PROBLEMS_FAILED_DRAIN_H

#include "common/base/buf.h"
#include "manager/view/view.h"

/** failed_drain_is_possible() - true if a move of the present drain of @node has failed. Otherwise
 * only a change of the stored moves can give failed_drain_find() a result. */
bool failed_drain_is_possible(const struct view *v, const struct view_node *node);

/** failed_drain_find() - the latest failed move that keeps the drain of @node from ending, borrowed;
 * NULL if there is none. Its volume, service and error are appended to @out, unless that is NULL. */
const Swarm__V1__VolumeMove *failed_drain_find(const struct view *v, const struct view_node *node,
                                               struct sw_buf *out);

#endif
