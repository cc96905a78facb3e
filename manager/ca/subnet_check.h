/* SPDX-License-Identifier: Apache-2.0
 * subnet_check.h - may this node take part, given the networks around it? Pure. */
#ifndef SWARM_MANAGER_CA_SUBNET_CHECK_H
#define SWARM_MANAGER_CA_SUBNET_CHECK_H

#include "common/base/err.h"
#include "manager/view/view.h"

/**
 * subnet_check() - the ingress network lies on every node: it must hide none of its neighbours
 * @d: of the node that wants to join; NULL is fine
 *
 * A wider route, as that of a whole company, does no harm: the ingress network's own comes first.
 *
 * Return: 0; SW_E_CONFLICT naming both networks.
 */
int subnet_check(const struct view *v, const Swarm__V1__NodeDescription *d, struct sw_err *err);

#endif
