/* SPDX-License-Identifier: Apache-2.0
 * volume_defaults.h - the labels swarm.lost-volume and swarm.drain-volume of the cluster, which are the
 * defaults for its services. Pure. */
#ifndef SWARM_MANAGER_API_CONTROL_VOLUME_DEFAULTS_H
#define SWARM_MANAGER_API_CONTROL_VOLUME_DEFAULTS_H

#include "common/base/strs.h"
#include "manager/view/level.h"

/** volume_defaults_use() - raise the feature level in @x if @next has a default.
 * Return: 0; the errors of level_use() if a default differs from the stored one. */
int volume_defaults_use(const struct view *v, const Swarm__V1__ClusterSpec *next, struct txn *x,
                        struct sw_err *err);

/** volume_defaults_warn() - add a line to @out for each invalid default of @spec. As in a service, an
 * invalid label is not refused. */
void volume_defaults_warn(const Swarm__V1__ClusterSpec *spec, struct sw_strs *out);

#endif
