/* SPDX-License-Identifier: Apache-2.0
 * move.h - this node's part in moving volumes between nodes, as the leader orders it.
 *
 * An order names a state, not an action. The node works towards it, retries what may succeed later,
 * and reports how far it is. Everything here runs on the loop thread. */
#ifndef SWARM_AGENT_STORAGE_MOVE_MOVE_H
#define SWARM_AGENT_STORAGE_MOVE_MOVE_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"
#include "swarm/v1/volume_move.pb-c.h"

struct moves; /* all moves of a node; opaque */
struct sw_rpc_conn;
struct sw_rpc_dial;
struct sw_rpc_stream;
struct uv_loop_s;
struct volumes;

struct move_users { /* IDs of containers that mount a volume, borrowed; NULL if there is none */
    const char *standalone; /* belongs to no service, whether it runs or not */
    const char *active;     /* has the volume mounted, or may have */
};

struct moves_options {
    struct uv_loop_s *loop;  /* borrowed */
    struct volumes *volumes; /* borrowed */
    /** check_policy() - Return: 0 if the node's policy allows moves; < 0. */
    int (*check_policy)(void *arg, struct sw_err *err);
    /** users() - Return: false if some container records are unreadable. */
    bool (*users)(void *arg, const char *volume, struct move_users *out);
    /** dial() - sw_rpc_dial(), after adding this node's identity to @dial. */
    int (*dial)(void *arg, struct sw_rpc_conn **out, struct sw_rpc_dial *dial, struct sw_err *err);
    /** get_image() - make sure that the node has an image. @done is called once, possibly inside the
     * call; its @err->code is 0 on success. */
    void (*get_image)(void *arg, const char *reference, uint64_t task,
                      void (*done)(void *done_arg, const struct sw_err *err), void *done_arg);
    /** report() - send @report, which is borrowed, to the leader if there is a session. */
    void (*report)(void *arg, Swarm__V1__VolumeMoveReport *report);
    void *arg;
};

/** moves_new() - @o is copied. Release the result with moves_free(). */
struct moves *moves_new(const struct moves_options *o);
/** moves_free() - interrupt all moves; their state stays on disk. Free the volumes in the same
 * iteration of the loop. @all may be NULL. */
void moves_free(struct moves *all);

/** moves_assign() - replace all orders with @orders, which is copied, and report on each of them
 * again. A move that is not listed is undone as far as it is incomplete. */
void moves_assign(struct moves *all, const Swarm__V1__VolumeMoveOrders *orders);

/** moves_on_copy_stream() - the handler of METHOD_VOLUME_COPY; @arg is the struct moves. Only the
 * target that the leader has named for a move is served. */
void moves_on_copy_stream(struct sw_rpc_stream *s, void *arg);

#endif
