/* SPDX-License-Identifier: Apache-2.0
 * traefik.h - refuse a route that lacks a protection which Traefik's labels give its service. Pure. */
#ifndef SWARM_MANAGER_HTTPS_POLICY_TRAEFIK_H
#define SWARM_MANAGER_HTTPS_POLICY_TRAEFIK_H

#include "common/rules/route.h"
#include "swarm/v1/objects.pb-c.h"

/** traefik_check() - compare the routes of @spec with its service and container labels.
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int traefik_check(const Swarm__V1__ServiceSpec *spec, struct sw_err *err);

#endif
