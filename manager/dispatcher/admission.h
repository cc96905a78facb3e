/* SPDX-License-Identifier: Apache-2.0
 * admission.h - decides whether a new stream may become a node's session (private to the folder).
 *
 * A copy of a machine has the node's key, so the certificate does not settle this. A stream is
 * admitted at once if it has the boot ID and address of the current session, or if there is no
 * session and the node has not moved. Otherwise it waits:
 *
 * - The previous machine is called over its session, and its data plane is pinged if the boot ID
 *   differs. A machine that has rebooted or moved cannot answer there. So an answer proves that two
 *   machines are running, and is the only reason for a final refusal. A worker could make up the
 *   answer to a ping, so its report only postpones the stream.
 * - Without a session, as after an election, the machine at the registered address gets five seconds
 *   to open one. For a manager that is its Raft address, so Raft and the session use one machine.
 *
 * A waiting stream renews the node's lease, unless one was rejected recently. So a machine that keeps
 * trying does not keep a node ready whose swarmd is away, and is not postponed forever.
 *
 * Loop thread only. */
#ifndef SWARM_MANAGER_DISPATCHER_ADMISSION_H
#define SWARM_MANAGER_DISPATCHER_ADMISSION_H

#include "common/base/list.h"
#include "common/rpc/rpc.h"
#include "swarm/v1/dispatcher.pb-c.h"

struct session;

struct admission {               /* part of a session */
    struct sw_list candidates;   /* streams that await a decision, oldest first */
    Swarm__V1__Machine *machine; /* of the last stream that was admitted; NULL: none yet */
    bool warned;                 /* a refusal has been logged since then */
    int64_t conflict_until_ns;   /* monotonic; until then, waiting streams do not renew the lease */
};

/** Takes over @stream. @request, its first message, is owned. @peer is borrowed. */
typedef void admission_done(struct session *s, struct sw_rpc_stream *stream,
                            const struct sw_rpc_peer *peer, Swarm__V1__SessionRequest *request);

void admission_init(struct session *s);
/** admission_fini() - fail the waiting streams. May be called more than once. */
void admission_fini(struct session *s);
/** admission_start() - read the first message of @stream, and then either call @admit or fail the
 * stream. @peer is the verified peer of the stream, copied. */
void admission_start(struct session *s, struct sw_rpc_stream *stream,
                     const struct sw_rpc_peer *peer, admission_done *admit);

#endif
