/* SPDX-License-Identifier: Apache-2.0
 * replicated.h - the problems of a replicated volume: "unavailable", "degraded", "unmoved", "conflict",
 * "differed", "faulty", "unconverted" and "full". Pure. */
#ifndef SWARM_MANAGER_PROBLEMS_REPLICATED_H
#define SWARM_MANAGER_PROBLEMS_REPLICATED_H

#include "manager/problems/resources.h"

/** replicated_examine() - add the problems of the volume @r to @s. */
void replicated_examine(struct resource_search *s, const Swarm__V1__Resource *r);

#endif
