/* SPDX-License-Identifier: Apache-2.0
 * traefik.h - notice that Traefik's labels give a service a protection that its route lacks. Pure. */
#ifndef SWARM_MANAGER_HTTPS_POLICY_TRAEFIK_H
#define SWARM_MANAGER_HTTPS_POLICY_TRAEFIK_H

#include "common/rules/route.h"
#include "swarm/v1/objects.pb-c.h"

/** traefik_has_labels() - true if @spec has a service label for Traefik. */
bool traefik_has_labels(const Swarm__V1__ServiceSpec *spec);
/** traefik_warning() - the warning for @route, which is a valid route of @spec.
 * Return: a text for sw_free(); NULL if there is none. */
char *traefik_warning(const Swarm__V1__ServiceSpec *spec, const struct sw_route *route);

#endif
