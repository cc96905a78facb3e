/* SPDX-License-Identifier: Apache-2.0
 * affinity_names.h - which service a name in an affinity or anti-affinity label refers to.
 *
 * For a service of the stack "shop", "db" is the service "shop_db" if that exists, and otherwise
 * the service "db". The managers resolve names because "docker stack deploy" sends labels as they
 * are. Pure. */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_POLICY_AFFINITY_NAMES_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_POLICY_AFFINITY_NAMES_H

#include "common/rules/service/placement.h"
#include "manager/view/view.h"

/** affinity_names_find() - the service that a label in @p calls @name, borrowed from @v; NULL if
 * there is none. */
const struct view_object *affinity_names_find(const struct view *v, const struct sw_placement *p,
                                              const char *name);

/** affinity_names_follower() - follow the affinities of @spec. Return: the name, borrowed, of the first
 * service with an affinity to the service @name; NULL if there is none. @spec may be that of a new
 * service, and @name its own. */
const char *affinity_names_follower(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                    const char *name);

#endif
