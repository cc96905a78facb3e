/* SPDX-License-Identifier: Apache-2.0
 * scaling.h - recognize an update that only scales or restarts a service.
 *
 * Docker's API has no request for either: a client sends back the specification that it was shown,
 * with another number of replicas or another ForceUpdate. */
#ifndef SWARM_MANAGER_API_SERVICE_SCALING_H
#define SWARM_MANAGER_API_SERVICE_SCALING_H

#include "manager/api/api_priv.h"

/** scaling_is_only_change() - true if the unresolved @requested asks for nothing else of @s. It does
 * not depend on what an update would derive, so a follower gets the same answer as the leader. */
bool scaling_is_only_change(const struct api *a, const struct view_service *s,
                            const Swarm__V1__ServiceSpec *requested);

#endif
