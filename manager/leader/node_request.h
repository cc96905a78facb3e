/* SPDX-License-Identifier: Apache-2.0
 * node_request.h - ask the swarmd of a node to do something once, and get its reply.
 *
 *   idle --start--> in flight --reply, error, deadline or lost session--> done(), idle
 *   idle --start without a connection--> waiting --next turn--> done(), idle
 *   idle --retry--> waiting --delay--> as after start
 *
 * For each start or retry, done() runs exactly once and from a later turn, unless the request is
 * canceled. A failure does not show that the node has done nothing. A request is not stored, and so
 * ends with the leadership; what must hold after an election is a topic (manager/dispatcher/topic.h).
 * Loop thread only. */
#ifndef SWARM_MANAGER_LEADER_NODE_REQUEST_H
#define SWARM_MANAGER_LEADER_NODE_REQUEST_H

#include <protobuf-c/protobuf-c.h>

#include "common/io/timer.h"
#include "common/rpc/rpc.h"

/* In place of a node's key, for work that needs a process or secrets, but no particular machine.
 * This also works on a follower. */
#define NODE_ANY_MANAGER UINT64_MAX

/* How this manager reaches the nodes; see manager/daemon/manager_conns.c. Each function returns a
 * connection that is borrowed until the next loop iteration, or NULL if there is none. */
struct node_conns {
    struct uv_loop_s *loop;
    struct sw_rpc_conn *(*of_session)(void *arg, uint64_t node);
    struct sw_rpc_conn *(*of_any_manager)(void *arg, uint32_t failures);
    void *arg;
};

/** node_conn() - the connection of the session of @node, or NULL. A follower has no sessions. */
struct sw_rpc_conn *node_conn(const struct node_conns *conns, uint64_t node);

struct node_bytes {
    const uint8_t *data;
    size_t len;
};

struct node_request_options {
    const struct node_conns *conns; /* borrowed */
    uint64_t node;
    uint32_t failures; /* of earlier attempts; selects the manager for NODE_ANY_MANAGER */
    uint32_t method;
    enum sw_rpc_priority priority;
    uint64_t deadline_ms; /* of one attempt, on both sides; may be 0 (none) only with on_part() */
    /* A protobuf message, or if that is NULL, @bytes. Borrowed for the call, or until the last done()
     * if the request is retried. */
    const void *message;
    struct node_bytes bytes;
    const ProtobufCMessageDescriptor *reply_type; /* NULL: the reply is a struct node_bytes */
    size_t reply_max_bytes;                       /* 0: the limit of the RPC layer */
    /** on_part() - set it if the node replies with a series of messages. It gets each of them, and
     * may cancel the request. done() then gets no reply, and no error if the series ends in order. */
    void (*on_part)(void *arg, const void *part);
    /**
     * done() - the attempt has ended. It may free, start or retry the request.
     * @reply:  borrowed, and untrusted; NULL after a failure
     * @failed: NULL; the node's own error; SW_E_UNSUPPORTED if its version lacks the method;
     *          SW_E_DEADLINE; SW_E_PROTOCOL for a malformed or oversized reply; SW_E_UNAVAILABLE
     *          without a connection; or why the connection ended
     */
    void (*done)(void *arg, const void *reply, const struct sw_err *failed);
    void *arg;
};

struct node_request { /* embedded in its owner; idle when zeroed */
    bool unreachable; /* for done(): nothing was sent, because there was no connection */
    /* private */
    struct node_request_options o;
    struct sw_rpc_stream *stream; /* while in flight */
    struct sw_timer timer;        /* while waiting */
    struct sw_err err;
};

/** node_request_start() - send a request in place of any that @r still has. @o is copied. */
void node_request_start(struct node_request *r, const struct node_request_options *o);
/** node_request_retry() - in or after done(): send the same request again in @delay_ms, over the
 * connection that the node has by then. */
void node_request_retry(struct node_request *r, uint64_t delay_ms);
/** node_request_cancel() - make @r idle, so that it may be freed. No callback follows. A node that is
 * working on it sees SW_E_CANCELED. Legal in every state. */
void node_request_cancel(struct node_request *r);
/** node_request_in_flight() - true if it has been sent and the reply is awaited. */
bool node_request_in_flight(const struct node_request *r);

#endif
