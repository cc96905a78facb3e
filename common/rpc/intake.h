/* SPDX-License-Identifier: Apache-2.0
 * intake.h - private to rpc: limit the input that a TCP server processes in one turn of the loop.
 *
 * Thousands of nodes may start a handshake, report their tasks or disconnect at the same moment.
 * Each such event is charged to a budget. While the budget lasts, input is processed as it is read.
 * After that it is kept with its connection, and the connections are served in order of arrival,
 * one budget per turn, or a few if the queue is long. Costs are fixed estimates rather than measured times, so that the order of
 * events is reproducible.
 *
 * A connection that has waited for a second gets a ping each second, so that its peer does not take
 * the busy server for dead.
 *
 * Managers are exempt once they are authenticated: Raft must not wait behind the workers. Until
 * then, connections from preferred addresses are exempt (sw_rpc_server_prefer()). */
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
    struct sw_list to_ping; /* the same connections by deferred.ping_link, in order of ping_ms */
    size_t n_waiting;
    size_t spent;
    uint64_t behind_until_ms; /* loop time; see sw_rpc_server_is_behind() */
};

struct deferred_input {    /* of a connection */
    struct intake *intake; /* NULL: nothing is ever deferred */
    struct sw_list link;
    struct sw_list ping_link;
    uint64_t ping_ms; /* loop time */
    struct sw_buf bytes;
    int close_status; /* why the transport ended after @bytes; 0 while it is open */
    bool paused;      /* the transport does not read */
    bool preferred;   /* the handshake is not deferred */
};

/** rpc_intake_init() - call rpc_intake_fini() after closing all connections. */
void rpc_intake_init(struct intake *in, struct uv_loop_s *loop);
void rpc_intake_fini(struct intake *in);
/** rpc_intake_defer_bytes() - Return: false if the caller shall process @bytes now; true if they
 * were copied for a later turn, or if @c was closed for lack of memory. */
bool rpc_intake_defer_bytes(struct sw_rpc_conn *c, const uint8_t *bytes, size_t n);
/** rpc_intake_defer_close() - the same for the end of the transport. @status is negative. */
bool rpc_intake_defer_close(struct sw_rpc_conn *c, int status);
/** rpc_intake_note_behind() - peers have to wait for the server at the loop time @now_ms. */
void rpc_intake_note_behind(struct intake *in, uint64_t now_ms);
/** rpc_intake_drop() - discard the deferred input of a connection that is being closed. */
void rpc_intake_drop(struct sw_rpc_conn *c);

#endif
