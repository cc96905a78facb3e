/* SPDX-License-Identifier: Apache-2.0
 * signal_name.h - parse signal names and numbers. Pure. */
#ifndef SWARM_COMMON_RULES_SIGNAL_NAME_H
#define SWARM_COMMON_RULES_SIGNAL_NAME_H

#define SW_SIGNAL_MAX 64

/** sw_signal() - convert "SIGTERM", "term" or "15" to a signal number. Return: 0 if it is
 * unknown. */
[[nodiscard]] int sw_signal(const char *name);

#endif
