/* SPDX-License-Identifier: Apache-2.0
 * loops.h - what the rest of the simulator needs for the scenario of loops.c. */
#ifndef SWARM_TESTS_SIM_SYSTEM_LOOPS_H
#define SWARM_TESTS_SIM_SYSTEM_LOOPS_H

#include "common/rpc/rpc.h"
#include "manager/state/consensus/consensus.h"

/* A swarmd's end of METHOD_WEBHOOK, for a server that accepts every message. */
extern const struct sw_rpc_method loops_webhook_method;

/** loops_refuses() - true if the proposal that is being made must fail. */
bool loops_refuses(void);
/** loops_refuse() - consensus_propose() for such a proposal. It fails at once or later. */
int loops_refuse(consensus_done_cb *done, void *arg, struct sw_err *err);

#endif
