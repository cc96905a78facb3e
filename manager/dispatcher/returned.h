/* SPDX-License-Identifier: Apache-2.0
 * returned.h - refuses a machine because another one is its node. If a copy has replaced the machine while it was
 * away, its volumes are recorded first (manager/trust/machine). Private to the folder. Loop thread only. */
#ifndef SWARM_MANAGER_DISPATCHER_RETURNED_H
#define SWARM_MANAGER_DISPATCHER_RETURNED_H

#include "manager/dispatcher/dispatcher.h"

struct returned_machine { /* all borrowed */
    struct sw_rpc_stream *stream;
    const struct sw_rpc_peer *peer;
    Swarm__V1__SessionRequest *request; /* its description may be cut to the limits */
    Swarm__V1__Machine *first;          /* the machine that is the node */
};

/** returned_refuse() - fail the stream of @m, which wants to be @node. The refusal is final once the store has what it
 * needs; until then the machine is told to try again. */
void returned_refuse(struct dispatcher *d, const struct view_node *node,
                     const struct returned_machine *m);
/** returned_start() - likewise for a new @stream whose peer is SW_RPC_REPLACED, after its first message. */
void returned_start(struct dispatcher *d, struct sw_rpc_stream *stream);

#endif
