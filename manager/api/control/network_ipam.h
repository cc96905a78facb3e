/* SPDX-License-Identifier: Apache-2.0
 * network_ipam.h - validates the addresses in the specification of a new overlay. Pure. */
#ifndef SWARM_MANAGER_API_CONTROL_NETWORK_IPAM_H
#define SWARM_MANAGER_API_CONTROL_NETWORK_IPAM_H

#include "manager/view/txn.h"

/** network_ipam_check() - check the subnets, ranges, gateways and auxiliary addresses of @spec
 * against each other, its MTU and the networks in @v. Return: 0; SW_E_INVALID; SW_E_UNSUPPORTED. */
[[nodiscard]] int network_ipam_check(const struct view *v, const Swarm__V1__NetworkSpec *spec,
                                     struct sw_err *err);

#endif
