/* SPDX-License-Identifier: Apache-2.0
 * signal_name.h - signals as people write them. Pure. */
#ifndef SWARM_COMMON_RULES_SIGNAL_NAME_H
#define SWARM_COMMON_RULES_SIGNAL_NAME_H

#define SW_SIGNAL_MAX 64

/** sw_signal() - "SIGTERM", "term", "15" to a number; 0 when unknown. */
int sw_signal(const char *name);

#endif
