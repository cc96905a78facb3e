/* SPDX-License-Identifier: Apache-2.0
 * volume_moves.h - what a volume move needs from the node's membership. Loop thread only. */
#ifndef SWARM_AGENT_CLUSTER_MEMBER_VOLUME_MOVES_H
#define SWARM_AGENT_CLUSTER_MEMBER_VOLUME_MOVES_H

#include "common/rpc/rpc.h"
#include "swarm/v1/volume_move.pb-c.h"

struct member;

struct member_volume_moves {
    /** assign() - the leader's orders, borrowed. They are empty if the node is in no swarm. */
    void (*assign)(void *arg, const Swarm__V1__VolumeMoveOrders *orders);
    /** on_copy_stream() - a member has opened METHOD_VOLUME_COPY on the node port. */
    void (*on_copy_stream)(struct sw_rpc_stream *s, void *arg);
    void *arg;
};

/** member_set_volume_moves() - call it before member_start(). @moves is copied. */
void member_set_volume_moves(struct member *m, const struct member_volume_moves *moves);

/** member_dial() - sw_rpc_dial() with this node's identity. Return: as that; SW_E_UNAVAILABLE if the
 * membership is not active. */
int member_dial(struct member *m, struct sw_rpc_conn **out, struct sw_rpc_dial *dial,
                struct sw_err *err);

#endif
