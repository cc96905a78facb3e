/* SPDX-License-Identifier: Apache-2.0
 * static_vip.h - what the label swarm.vip asks for on the networks of its service. Pure.
 *
 * The allocator makes an IPv4 address the service's VIP. An IPv6 address that can be derived from an IPv4 one
 * (subnets.h) asks for that. Any other is not allocated: the nodes add it to the VIP. */
#ifndef SWARM_MANAGER_VIEW_NETWORK_STATIC_VIP_H
#define SWARM_MANAGER_VIEW_NETWORK_STATIC_VIP_H

#include "common/rules/service/static_vip.h"
#include "manager/view/view.h"

struct static_vip {
    uint32_t addr;    /* 0: any */
    struct sw_ip ip6; /* the additional address; or empty */
};

/** static_vips_of() - all addresses in the label of @spec, which may be NULL. */
void static_vips_of(const Swarm__V1__ServiceSpec *spec, struct sw_static_vips *out);
/** static_vip_on() - those in the subnets of @n, which may be NULL. */
struct static_vip static_vip_on(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__Network *n);
/** static_vips_check() - check the addresses of @spec that the stored service @self (may be NULL) does not have yet.
 * Networks that do not exist yet may have any subnet. A new address costs a pass over all services, tasks and nodes.
 * Return: 0; SW_E_INVALID; SW_E_CONFLICT, naming the holder. */
[[nodiscard]] int static_vips_check(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                    const struct view_service *self, struct sw_err *err);

#endif
