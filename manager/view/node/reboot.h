/* SPDX-License-Identifier: Apache-2.0
 * reboot.h - read the record of a node's planned reboot (Node.reboot). Pure.
 *
 *   PREPARING --the tasks have moved--> PREPARED --the client--> STOPPING --a new boot ID--> returned
 *
 * "swarm node reboot" creates the record, renews it while it works, and removes it at the end. The
 * leader removes one that has expired. The record is no part of the specification, so the node's
 * availability stays as its user has set it. manager/service/scheduler/README.md lists its effects.
 *
 * Each node argument may be NULL. */
#ifndef SWARM_MANAGER_VIEW_NODE_REBOOT_H
#define SWARM_MANAGER_VIEW_NODE_REBOOT_H

#include "manager/view/view.h"

#define REBOOT_STAGE(x) SWARM__V1__NODE_REBOOT__STAGE__##x

/** node_reboot_is_planned() - true if @n has the record, and has not returned with a new boot ID. */
bool node_reboot_is_planned(const Swarm__V1__Node *n);
/** node_reboot_is_stopping() - true if it is also in the last stage, in which its tasks get no traffic. */
bool node_reboot_is_stopping(const Swarm__V1__Node *n);
/** node_reboot_differs() - true if two versions of a node differ in either of those, or in having the record. */
bool node_reboot_differs(const Swarm__V1__Node *a, const Swarm__V1__Node *b);

/** node_reboot_of() - the record of the node with the key @node, also after its return. Borrowed; NULL if it has none. */
const Swarm__V1__NodeReboot *node_reboot_of(const struct view *v, uint64_t node);
/** node_reboot_exists() - true if any node has the record. It reads all nodes. */
bool node_reboot_exists(const struct view *v);

#endif
