/* SPDX-License-Identifier: Apache-2.0
 * nodes.h - the problems that follow from the state of one node. Pure. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_NODES_H
#define SWARM_MANAGER_STATUS_PROBLEMS_NODES_H

#include <jansson.h>

#include "manager/view/view.h"

/** nodes_has_problem() - true if nodes_examine() finds something. @n may be NULL. */
bool nodes_has_problem(const Swarm__V1__Node *n);
/** nodes_spec_differs() - true if two versions of a node differ in labels, role or availability. */
bool nodes_spec_differs(const Swarm__V1__Node *a, const Swarm__V1__Node *b);
/** nodes_worst_general() - the problem of @n that decides between "impaired" and "warning": the first
 * that prevents tasks, or else the first, of those without a kind of their own. Borrowed; may be NULL. */
const Swarm__V1__NodeProblem *nodes_worst_general(const Swarm__V1__Node *n);

/**
 * nodes_examine() - append the problems of @n to @list
 * @due_ms: lowered to the time at which they change by themselves
 *
 * For a node that is down, the time is proportional to the number of its tasks.
 * Return: the problem which says that @n is down or has left, if it is down; borrowed from @list.
 * Otherwise NULL.
 */
json_t *nodes_examine(const struct view_node *n, json_t *list, int64_t now_ms, int64_t *due_ms);

#endif
