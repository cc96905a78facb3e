/* SPDX-License-Identifier: Apache-2.0
 * free_subnet.h - find a subnet in the cluster's address pool that neither a network nor a route of
 * a node uses. Private to the folder. */
#ifndef SWARM_MANAGER_SERVICE_ALLOCATOR_FREE_SUBNET_H
#define SWARM_MANAGER_SERVICE_ALLOCATOR_FREE_SUBNET_H

#include "manager/service/allocator/pool.h"
#include "manager/view/txn.h"

#define FREE_SUBNET_NONE 1

/** free_subnet_first() - the first subnet of a new network: the lowest free one of the cluster's
 * subnet size. Subnets that @x gives out count as used.
 * Return: 0; FREE_SUBNET_NONE. */
[[nodiscard]] int free_subnet_first(const struct view *v, const struct txn *x, struct subnet *out);
/** free_subnet_more() - a further subnet for the ingress network: the highest free one with the
 * prefix length @len. It is smaller if none is free, or if it would take more than a quarter of the
 * pool. Return: as above. */
[[nodiscard]] int free_subnet_more(const struct view *v, const struct txn *x, uint32_t len,
                                   struct subnet *out);

#endif
