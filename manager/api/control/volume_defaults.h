/* SPDX-License-Identifier: Apache-2.0
 * volume_defaults.h - the labels swarm.lost-volume and swarm.drain-volume of the cluster, which are the
 * defaults for its services. Pure. */
#ifndef SWARM_MANAGER_API_CONTROL_VOLUME_DEFAULTS_H
#define SWARM_MANAGER_API_CONTROL_VOLUME_DEFAULTS_H

#include "manager/view/view.h"

/** volume_defaults_check() - Return: 0; SW_E_INVALID if @spec has an invalid default that @was, which may
 * be NULL, does not. */
int volume_defaults_check(const Swarm__V1__ClusterSpec *spec, const Swarm__V1__ClusterSpec *was,
                          struct sw_err *err);

#endif
