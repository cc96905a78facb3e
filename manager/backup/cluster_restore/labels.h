/* SPDX-License-Identifier: Apache-2.0
 * labels.h - give a node the settings of the nodes that it replaces. Private to this folder. */
#ifndef SWARM_MANAGER_BACKUP_CLUSTER_RESTORE_LABELS_H
#define SWARM_MANAGER_BACKUP_CLUSTER_RESTORE_LABELS_H

#include "manager/backup/cluster_restore/restore.h"

/** restore_label_node() - add to @x the labels, aliases and availability that the plan in @r means for @node. */
void restore_label_node(const struct view *v, const Swarm__V1__Restore *r,
                        const struct view_node *node, struct txn *x);

#endif
