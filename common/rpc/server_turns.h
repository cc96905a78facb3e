/* SPDX-License-Identifier: Apache-2.0
 * server_turns.h - make a server's backlog of input one of the long jobs of its loop. */
#ifndef SWARM_COMMON_RPC_SERVER_TURNS_H
#define SWARM_COMMON_RPC_SERVER_TURNS_H

#include "common/io/turn_queue.h"

struct sw_rpc_server;

/** sw_rpc_server_share_turns() - process deferred input (intake.h) through @turns; see
 * sw_turn_share(). Call it before the loop runs again after sw_rpc_server_new(). */
void sw_rpc_server_share_turns(struct sw_rpc_server *s, struct sw_turn_queue *turns);

#endif
