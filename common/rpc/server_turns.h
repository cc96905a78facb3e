/* SPDX-License-Identifier: Apache-2.0
 * server_turns.h - when and in which order a busy server works off its backlog. */
#ifndef SWARM_COMMON_RPC_SERVER_TURNS_H
#define SWARM_COMMON_RPC_SERVER_TURNS_H

#include <stdbool.h>

#include "common/io/turn_queue.h"

struct sw_rpc_server;

/** sw_rpc_server_share_turns() - process deferred input (intake.h) through @turns; see
 * sw_turn_share(). Call it before the loop runs again after sw_rpc_server_new(). */
void sw_rpc_server_share_turns(struct sw_rpc_server *s, struct sw_turn_queue *turns);
/**
 * sw_rpc_server_prefer() - let handshakes from some addresses go ahead of all others
 * @prefers: gets a peer's numeric host, borrowed, and sw_rpc_listen.arg; runs on the loop thread
 *
 * An address proves nothing, so these peers are rate limited and authenticated like any other.
 */
void sw_rpc_server_prefer(struct sw_rpc_server *s, bool (*prefers)(const char *host, void *arg));

#endif
