/* SPDX-License-Identifier: Apache-2.0
 * replicated.h - the problems of a replicated volume. Pure. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_REPLICATED_H
#define SWARM_MANAGER_STATUS_PROBLEMS_REPLICATED_H

#include "manager/status/problems/resources.h"

/** replicated_examine() - add the problems of the volume @r to @s. */
void replicated_examine(struct resource_search *s, const Swarm__V1__Resource *r);
/** replicated_depends_on() - true if @c, a change of another object, can affect them. */
bool replicated_depends_on(const struct view_change *c);

#endif
