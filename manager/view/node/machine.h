/* SPDX-License-Identifier: Apache-2.0
 * machine.h - the machine of a node, and the node of a machine. Pure.
 *
 * Records name a machine by a number: the first 64 bits of the key that it has proved. A resource with that
 * number as its name points to the node, so the store refuses a second node for the machine.
 * manager/trust/machine/README.md has the rules. Results are borrowed from the view. */
#ifndef SWARM_MANAGER_VIEW_NODE_MACHINE_H
#define SWARM_MANAGER_VIEW_NODE_MACHINE_H

#include "manager/view/txn.h"
#include "proto/machine.h"

/** node_proved_machine() - the number of the key that @n has proved; 0 if there is none. */
uint64_t node_proved_machine(const Swarm__V1__Node *n);
/** node_asserted_machine() - NodeDescription.machine_id of @n, which is all that 2.0 has stored; 0 if there is none. */
uint64_t node_asserted_machine(const Swarm__V1__Node *n);
/** node_machine() - the proved number, or else the asserted one. */
uint64_t node_machine(const Swarm__V1__Node *n);

/** node_has_returned() - true if @n stands for a machine that came back after a copy had replaced it. Only such a node
 * has never got a certificate. */
bool node_has_returned(const Swarm__V1__Node *n);

/** machine_node() - the node that has proved @machine; NULL if there is none. Constant time. */
const struct view_node *machine_node(const struct view *v, uint64_t machine);
/** machine_bind() - the node with the key @node has proved @machine. The transaction fails with SW_E_CONFLICT or
 * SW_E_SEQUENCE if another one binds the machine first. */
void machine_bind(struct txn *x, const struct view *v, uint64_t machine, uint64_t node);
/** machine_unbind() - the stored node @n is removed, or gets another key. */
void machine_unbind(struct txn *x, const struct view *v, const Swarm__V1__Node *n);

/** node_replacement() - the node that has replaced the one with the key @node; NULL if there is none. It reads all nodes. */
const struct view_node *node_replacement(const struct view *v, uint64_t node);
/** node_present_key() - @node, or the key of its replacement if it has one. Constant time if @node exists or is 0. */
uint64_t node_present_key(const struct view *v, uint64_t node);
/** node_replacement_by_id() - likewise for a node's ID. */
const struct view_node *node_replacement_by_id(const struct view *v, const struct sw_id *id);

#endif
