/* SPDX-License-Identifier: Apache-2.0
 * apparmor.h - loads and checks AppArmor profiles in swarmd. The shim applies a profile with
 * process_apparmor(). */
#ifndef SWARM_AGENT_SANDBOX_APPARMOR_H
#define SWARM_AGENT_SANDBOX_APPARMOR_H

#include <stdbool.h>

#include "common/base/err.h"

/** apparmor_is_enabled() - whether the kernel has AppArmor and was booted with it enabled. */
bool apparmor_is_enabled(void);

/** apparmor_load_default() - load deploy/apparmor/swarm-default, replacing an earlier version.
 * Blocks while apparmor_parser runs, for up to 30 s. Return: 0; SW_E_UNSUPPORTED with the reason;
 * -errno. */
[[nodiscard]] int apparmor_load_default(struct sw_err *err);

/** apparmor_provide() - check that @profile is loaded. The default profile is loaded if it is
 * missing. Return: 0, or a negative code with the profile's name and the reason. */
[[nodiscard]] int apparmor_provide(const char *profile, struct sw_err *err);

#endif
