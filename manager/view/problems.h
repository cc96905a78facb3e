/* SPDX-License-Identifier: Apache-2.0
 * problems.h - the problems of a node, and the tasks that they keep away from it. Pure.
 *
 * A problem has one of three sources. The node reports those that it finds in its description
 * (agent/base/problem). The allocator records its own in NodeStatus.problems, and what the leader observes
 * of the node's clock and manager is in NodeStatus.observed. Each source removes its own problems
 * when their cause is gone. Readers use the functions here, which treat the lists as one. A problem
 * never stops a running task. */
#ifndef SWARM_MANAGER_VIEW_PROBLEMS_H
#define SWARM_MANAGER_VIEW_PROBLEMS_H

#include "common/base/buf.h"
#include "manager/view/view.h"

#define NODE_PROBLEMS_MAX          16 /* from each source */
#define NODE_PROBLEM_KIND_BYTES    31
#define NODE_PROBLEM_MESSAGE_BYTES 511

/** node_problem_at() - the node's problem number @i, borrowed; NULL after the last one. */
const Swarm__V1__NodeProblem *node_problem_at(const Swarm__V1__Node *n, size_t i);
/** node_problem_worst() - the first problem that prevents any tasks, or else the first warning.
 * Borrowed; NULL if the node has no problem. */
const Swarm__V1__NodeProblem *node_problem_worst(const Swarm__V1__Node *n);
/** node_problem_kinds() - append the distinct kinds to @out, separated by commas. Warnings are
 * included only if @warnings is set. */
void node_problem_kinds(const Swarm__V1__Node *n, bool warnings, struct sw_buf *out);
/** node_problem_for() - the first problem that keeps a new task with the specification @task away
 * from @n. @ingress: the task publishes a port through the routing mesh. Borrowed; NULL if none. */
const Swarm__V1__NodeProblem *node_problem_for(const struct view *v, const Swarm__V1__Node *n,
                                               const Swarm__V1__TaskSpec *task, bool ingress);
/** node_problem_prevents_tasks() - false for a warning, and for a problem that only makes its node
 * the last choice (AVOID_OVERLAYS). */
bool node_problem_prevents_tasks(const Swarm__V1__NodeProblem *p);
/** task_needs_data_path() - true if a task with the specification @task uses an overlay network.
 * @ingress: it publishes a port through the routing mesh. */
bool task_needs_data_path(const struct view *v, const Swarm__V1__TaskSpec *task, bool ingress);
/** node_problems_fit() - cut the problems that a node has reported in @d to the limits above, and
 * replace all but printable ASCII in them. */
void node_problems_fit(Swarm__V1__NodeDescription *d);

#endif
