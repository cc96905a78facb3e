/* SPDX-License-Identifier: Apache-2.0
 * label_settings.h - the checks of a service's settings (common/rules/settings) that need the state
 * of the cluster. @was is the specification that @spec replaces, or NULL. */
#ifndef SWARM_MANAGER_API_CONTROL_LABEL_SETTINGS_H
#define SWARM_MANAGER_API_CONTROL_LABEL_SETTINGS_H

#include "common/base/buf.h"
#include "manager/view/view.h"

/** label_settings_drop_cycles() - remove swarm.depends-on and swarm.affinity from @spec if their new
 * value closes a cycle, in which no task could start. A request with such a label is refused, but a
 * rollback is not. */
void label_settings_drop_cycles(const struct view *v, Swarm__V1__ServiceSpec *spec,
                                const Swarm__V1__ServiceSpec *was);

/** label_settings_find_cycles() - append a line to @lines for each label that would be removed. */
void label_settings_find_cycles(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                const Swarm__V1__ServiceSpec *was, struct sw_buf *lines);

/** dependency_cycle_check() - check that no chain of dependencies leads from @spec back to it, unless
 * the stored service of that name has the same dependencies.
 * Return: 0; SW_E_INVALID, naming a shortest cycle. */
[[nodiscard]] int dependency_cycle_check(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                         struct sw_err *err);

#endif
