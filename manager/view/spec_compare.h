/* SPDX-License-Identifier: Apache-2.0
 * spec_compare.h - whether two specifications ask for the same thing. Pure.
 *
 * Clients send a specification back in another form than they received it: "docker service update"
 * sorts mounts and ulimits, for example, and adds empty objects. These comparisons therefore ignore
 * the order of lists in which it has no meaning, and treat an empty object as absent. The order of
 * networks, extra hosts and DNS settings matters. common/json/spec_diff.c has the same rules.
 *
 * Every argument may be NULL. */
#ifndef SWARM_MANAGER_VIEW_SPEC_COMPARE_H
#define SWARM_MANAGER_VIEW_SPEC_COMPARE_H

#include <stdbool.h>

#include "swarm/v1/objects.pb-c.h"

/** spec_same_task() - true if tasks created from @a and from @b are interchangeable. */
bool spec_same_task(const Swarm__V1__TaskSpec *a, const Swarm__V1__TaskSpec *b);
/** spec_same_but_placement() - likewise, apart from the nodes on which they may run. */
bool spec_same_but_placement(const Swarm__V1__TaskSpec *a, const Swarm__V1__TaskSpec *b);
/** spec_is_current() - true if a task of @task need not be replaced for @spec, which is not NULL. That is
 * spec_same_task(), apart from what exclusive_tolerates(). */
bool spec_is_current(const Swarm__V1__TaskSpec *task, const Swarm__V1__ServiceSpec *spec);
/** spec_is_current_but_placement() - likewise, apart from the nodes on which it may run. */
bool spec_is_current_but_placement(const Swarm__V1__TaskSpec *task,
                                   const Swarm__V1__ServiceSpec *spec);
/** spec_same_endpoint() - true if @a and @b have the same mode and ports. */
bool spec_same_endpoint(const Swarm__V1__EndpointSpec *a, const Swarm__V1__EndpointSpec *b);
/** spec_same_tasks() - true if @a and @b exist, and a change from @a to @b replaces no task. */
bool spec_same_tasks(const Swarm__V1__ServiceSpec *a, const Swarm__V1__ServiceSpec *b);
/** spec_same_but_replicas() - true if @a and @b differ at most in the number of replicas, or in what
 * is never shown: the registry credentials and the rules of the time zone. */
bool spec_same_but_replicas(const Swarm__V1__ServiceSpec *a, const Swarm__V1__ServiceSpec *b);

#endif
