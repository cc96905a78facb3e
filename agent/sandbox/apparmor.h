/* SPDX-License-Identifier: Apache-2.0
 * apparmor.h - the kernel's AppArmor profiles, seen from the agent. The shim only names one to the
 * kernel: process_apparmor(). */
#ifndef SWARM_AGENT_SANDBOX_APPARMOR_H
#define SWARM_AGENT_SANDBOX_APPARMOR_H

#include <stdbool.h>

#include "common/base/err.h"

/** apparmor_is_enabled() - has this kernel AppArmor, and was it started with it? */
bool apparmor_is_enabled(void);

/** apparmor_load_default() - put deploy/apparmor/swarm-default into the kernel, also in place of an
 * earlier version's. Blocks while apparmor_parser runs, which has a deadline.
 * Return: 0; SW_E_UNSUPPORTED, saying what this node lacks; -errno. */
int apparmor_load_default(struct sw_err *err);

/** apparmor_provide() - see to it that the kernel has @profile: ours is loaded when it is missing.
 * Return: 0; < 0, naming the profile and what this node lacks. */
int apparmor_provide(const char *profile, struct sw_err *err);

#endif
