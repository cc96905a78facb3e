/* SPDX-License-Identifier: Apache-2.0
 * volume_moves.h - the connections over which nodes copy a volume. Loop thread only. */
#ifndef SWARM_AGENT_CLUSTER_MEMBER_VOLUME_MOVES_H
#define SWARM_AGENT_CLUSTER_MEMBER_VOLUME_MOVES_H

#include "common/rpc/rpc.h"

struct member;

/** member_serve_volume_copies() - call @on_open when a member opens METHOD_VOLUME_COPY on the node
 * port. Call it before member_start(). */
void member_serve_volume_copies(struct member *m,
                                void (*on_open)(struct sw_rpc_stream *s, void *arg), void *arg);

/** member_dial() - sw_rpc_dial() with this node's identity. Return: as that; SW_E_UNAVAILABLE if the
 * membership is not active. */
int member_dial(struct member *m, struct sw_rpc_conn **out, struct sw_rpc_dial *dial,
                struct sw_err *err);

#endif
