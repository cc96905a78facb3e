/* SPDX-License-Identifier: Apache-2.0
 * https.h - a simulated node's record of what the leader sends to its HTTPS proxy. */
#ifndef SWARM_TESTS_SIM_SYSTEM_HTTPS_H
#define SWARM_TESTS_SIM_SYSTEM_HTTPS_H

#include "common/rpc/rpc.h"

struct node;

extern const struct sw_rpc_method https_method;

/** https_agent_started() - a new swarmd on @n has nothing in memory. */
void https_agent_started(const struct node *n);

#endif
