/* SPDX-License-Identifier: Apache-2.0
 * affinity.h - the filters for affinity and anti-affinity between services. They have the
 * signatures of struct filter_type, and need linked policies (policy.h).
 *
 * A service is on a node if it has a task there that is assigned, has not ended and has not been
 * told to stop. Pure. */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_POLICY_AFFINITY_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_POLICY_AFFINITY_H

#include "manager/service/scheduler/filter.h"

/** affinity_passes() - true if each service to which f->svc has an affinity is on @node. */
bool affinity_passes(const struct filter_run *f, uint32_t node);
/** affinity_describe() - append the first service that is missing. */
void affinity_describe(const struct filter_run *f, uint32_t node, struct sw_buf *out);

/** anti_affinity_passes() - true if no service is on @node to which f->svc has an anti-affinity, or
 * which has one to f->svc. The latter does not keep a global service from its node. */
bool anti_affinity_passes(const struct filter_run *f, uint32_t node);
/** anti_affinity_describe() - append the first such service. */
void anti_affinity_describe(const struct filter_run *f, uint32_t node, struct sw_buf *out);

/** affinity_is_violated() - true if a task on @node breaks a rule of its own service. f->gone must
 * count that task. */
bool affinity_is_violated(const struct filter_run *f, uint32_t node);

/** affinity_previous_node() - the node on which @old, which may be NULL, should be replaced, because
 * tasks there have an affinity to its service and would otherwise have to follow it.
 * Return: NODES_NONE if there are none, or if that node is unsuitable. */
uint32_t affinity_previous_node(const struct filter_run *f, const struct view_task *old,
                                int64_t now_ns);

#endif
