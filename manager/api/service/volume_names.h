/* SPDX-License-Identifier: Apache-2.0
 * volume_names.h - warn of the names of local volumes that every node would refuse. Pure. */
#ifndef SWARM_MANAGER_API_SERVICE_VOLUME_NAMES_H
#define SWARM_MANAGER_API_SERVICE_VOLUME_NAMES_H

#include "common/base/strs.h"
#include "swarm/v1/objects.pb-c.h"

/** volume_names_warn() - add a warning for the first such mount of @spec to @out. Templates are expanded
 * for slot 1, and skipped if they depend on the node or on an ID. */
void volume_names_warn(const Swarm__V1__ServiceSpec *spec, struct sw_strs *out);

#endif
