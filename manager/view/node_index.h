/* SPDX-License-Identifier: Apache-2.0
 * node_index.h - find managers and node addresses without visiting all nodes. The view keeps both
 * indexes up to date. */
#ifndef SWARM_MANAGER_VIEW_NODE_INDEX_H
#define SWARM_MANAGER_VIEW_NODE_INDEX_H

#include <stdbool.h>

#include "manager/view/view.h"

/** view_node_is_manager() - true for a manager, and for a node that is being promoted or demoted. */
bool view_node_is_manager(const Swarm__V1__Node *n);
/** view_managers() - the nodes for which view_node_is_manager() is true, in order of keys. The links
 * are view_node.of_managers. */
const struct sw_list *view_managers(const struct view *v);
/** view_has_node_at() - true if the status of a node has the address @host. */
bool view_has_node_at(const struct view *v, const char *host);

#endif
