/* SPDX-License-Identifier: Apache-2.0
 * argument.h - how a suggested command names a node. Pure. */
#ifndef SWARM_MANAGER_VIEW_NODE_ARGUMENT_H
#define SWARM_MANAGER_VIEW_NODE_ARGUMENT_H

#include "manager/view/view.h"

/** node_argument() - the hostname of @node, or its ID if another node has that hostname too, or if
 * the hostname has a special meaning for a shell or a terminal. Borrowed. It reads all nodes. */
const char *node_argument(const struct view *v, const struct view_node *node);

/** node_argument_of_copy() - the same for the node of @copy. One that was removed is known by its hostname. */
const char *node_argument_of_copy(const struct view *v, const Swarm__V1__VolumeCopy *copy);

#endif
