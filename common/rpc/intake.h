/* SPDX-License-Identifier: Apache-2.0
 * intake.h - private to rpc: limit the input that a TCP server processes in one turn of the loop.
 *
 * Thousands of nodes may start a handshake, report their tasks or disconnect at the same moment.
 * Each such event is charged to a budget. While the budget lasts, input is processed as it is read.
 * After that it is kept with its connection, and the connections are served in order of arrival,
 * one budget per turn, or a few if the queue is long. Costs are fixed estimates rather than measured times, so that the order of
 * events is reproducible.
 *
 * Managers are exempt once they are authenticated: Raft must not wait behind the workers. */
#ifndef SWARM_COMMON_RPC_INTAKE_H
#define SWARM_COMMON_RPC_INTAKE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/buf.h"
#include "common/base/list.h"
#include "common/io/turn.h"

struct sw_rpc_conn;

struct intake { /* of a server */
    struct sw_turn turn;
    struct sw_list waiting; /* sw_rpc_conn.deferred.link */
    size_t n_waiting;
    size_t spent;
};

struct deferred_input {    /* of a connection */
    struct intake *intake; /* NULL: nothing is ever deferred */
    struct sw_list link;
    struct sw_buf bytes;
    int close_status; /* why the transport ended after @bytes; 0 while it is open */
    bool paused;      /* the transport does not read */
};

/** rpc_intake_init() - Return: 0, -ENOMEM. Call rpc_intake_fini() after closing all connections. */
int rpc_intake_init(struct intake *in, struct uv_loop_s *loop, struct sw_err *err);
void rpc_intake_fini(struct intake *in);
/** rpc_intake_defer_bytes() - Return: false if the caller shall process @bytes now; true if they
 * were copied for a later turn, or if @c was closed for lack of memory. */
bool rpc_intake_defer_bytes(struct sw_rpc_conn *c, const uint8_t *bytes, size_t n);
/** rpc_intake_defer_close() - the same for the end of the transport. @status is negative. */
bool rpc_intake_defer_close(struct sw_rpc_conn *c, int status);
/** rpc_intake_drop() - discard the deferred input of a connection that is being closed. */
void rpc_intake_drop(struct sw_rpc_conn *c);

#endif
