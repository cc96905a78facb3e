/* SPDX-License-Identifier: Apache-2.0
 * subnet_check.h - refuse a joining node whose local subnet collides with the ingress network, or
 * whose data path address is of another family than the swarm's. Pure. */
#ifndef SWARM_MANAGER_TRUST_CA_SUBNET_CHECK_H
#define SWARM_MANAGER_TRUST_CA_SUBNET_CHECK_H

#include "common/base/err.h"
#include "manager/view/view.h"

/**
 * subnet_check() - check that the ingress network would shadow none of the node's routes
 * @d: the description of the joining node; may be NULL
 *
 * The ingress network exists on every node. A route that is wider than it, such as one for a whole
 * company, is allowed, because the more specific ingress route takes precedence only for its own
 * addresses.
 *
 * Return: 0; SW_E_CONFLICT, naming both networks; SW_E_PRECONDITION if the network has been enlarged
 * and the node's version does not support that, or if no manager has the node's address family.
 */
[[nodiscard]] int subnet_check(const struct view *v, const Swarm__V1__NodeDescription *d,
                               struct sw_err *err);

#endif
