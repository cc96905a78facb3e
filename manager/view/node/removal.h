/* SPDX-License-Identifier: Apache-2.0
 * removal.h - the changes that remove a node from the cluster. Pure. */
#ifndef SWARM_MANAGER_VIEW_NODE_REMOVAL_H
#define SWARM_MANAGER_VIEW_NODE_REMOVAL_H

#include "manager/view/txn.h"

/** node_was_never_here() - true if @n has had no session, and has inherited nothing from a former node. It is removed
 * if its join breaks off. */
static inline bool node_was_never_here(const Swarm__V1__Node *n)
{
    return n->status == nullptr || n->status->since_ns == 0;
}

/**
 * node_remove() - orphan the tasks of @node, revoke its certificates, and delete it
 *
 * The tasks may take transactions of their own, which come first. Whatever the caller adds to @x afterwards
 * is committed together with the deletion.
 */
void node_remove(struct txn *x, const struct view *v, const struct view_node *node, int64_t now_ns);
/** node_remove_replaced() - likewise, for a caller that binds the node's machine to another node (machine.h). */
void node_remove_replaced(struct txn *x, const struct view *v, const struct view_node *node,
                          int64_t now_ns);

#endif
