/* SPDX-License-Identifier: Apache-2.0
 * network_settings.h - the feature level for the driver options of a service's attachments. */
#ifndef SWARM_MANAGER_API_CONTROL_NETWORK_SETTINGS_H
#define SWARM_MANAGER_API_CONTROL_NETWORK_SETTINGS_H

#include "common/base/err.h"
#include "swarm/v1/objects.pb-c.h"

struct txn;
struct view;

/** network_settings_use() - if @spec has a driver option that earlier nodes would ignore, and @was,
 * which may be NULL, has none, raise the feature level in @x. Return: as level_use(). */
int network_settings_use(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                         const Swarm__V1__ServiceSpec *was, struct txn *x, struct sw_err *err);

#endif
