/* SPDX-License-Identifier: Apache-2.0
 * resources.h - the generic resources that this node offers to the scheduler. Pure.
 *
 * Source: SwarmKit api/genericresource (the syntax, and the variables of a task). */
#ifndef SWARM_AGENT_CLUSTER_WORKER_RESOURCES_H
#define SWARM_AGENT_CLUSTER_WORKER_RESOURCES_H

#include <stdbool.h>

#include "common/base/err.h"
#include "swarm/v1/dispatcher.pb-c.h"

/**
 * resources_parse() - read the values of the option node-generic-resource
 * @out:   returned, with only its member generic set; release with pb_free()
 * @items: @n times KIND=COUNT or KIND=NAME. A kind has one count, or any number of names
 *
 * Return: 0; SW_E_INVALID.
 */
[[nodiscard]] int resources_parse(Swarm__V1__Resources **out, const char *const *items, size_t n,
                                  struct sw_err *err);

/** resources_add_env() - add a variable DOCKER_RESOURCE_KIND to @c for each kind that is assigned to
 * @t. Its value is the count, or the names separated by commas. */
void resources_add_env(Swarm__V1__ContainerSpec *c, const Swarm__V1__AssignedTask *t);

/** resources_have() - whether one of the @n resources at @v has the kind and the name of @g. */
bool resources_have(Swarm__V1__GenericResource *const *v, size_t n,
                    const Swarm__V1__GenericResource *g);

#endif
