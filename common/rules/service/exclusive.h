/* SPDX-License-Identifier: Apache-2.0
 * exclusive.h - the labels swarm.exclusive*: at most one running task in each slot. */
#ifndef SWARM_COMMON_RULES_SERVICE_EXCLUSIVE_H
#define SWARM_COMMON_RULES_SERVICE_EXCLUSIVE_H

#define SW_LABEL_EXCLUSIVE       "swarm.exclusive"
#define SW_LABEL_EXCLUSIVE_LEASE "swarm.exclusive.lease"

#endif
