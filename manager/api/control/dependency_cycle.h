/* SPDX-License-Identifier: Apache-2.0
 * dependency_cycle.h - refuse services that would wait for each other. Pure. */
#ifndef SWARM_MANAGER_API_CONTROL_DEPENDENCY_CYCLE_H
#define SWARM_MANAGER_API_CONTROL_DEPENDENCY_CYCLE_H

#include "manager/view/view.h"

/** dependency_cycle_check() - check that no chain of dependencies leads from @spec back to it, unless
 * the stored service of that name has the same dependencies.
 * Return: 0; SW_E_INVALID, naming a shortest cycle. */
int dependency_cycle_check(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                           struct sw_err *err);

#endif
