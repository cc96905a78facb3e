/* SPDX-License-Identifier: Apache-2.0
 * replace.h - what passes from a former node to the new one. Private to this folder. Pure. */
#ifndef SWARM_MANAGER_TRUST_MACHINE_REPLACE_H
#define SWARM_MANAGER_TRUST_MACHINE_REPLACE_H

#include "manager/view/txn.h"

/** replace_inherit() - give @n the labels of @former that it lacks, and list @former as replaced. */
void replace_inherit(Swarm__V1__Node *n, const Swarm__V1__Node *former);
/** replace_backup_record() - what the last backup has saved of @former now counts for @n, which has its ID. */
void replace_backup_record(const struct view *v, const struct view_node *former,
                           const Swarm__V1__Node *n, struct txn *x);
/** replace_list() - append @entry, which is copied, to n->replaced. The oldest one goes if the list is full. */
void replace_list(Swarm__V1__Node *n, const Swarm__V1__ReplacedNode *entry);

#endif
