/* SPDX-License-Identifier: Apache-2.0
 * forward.h - requests of the Engine API that a follower hands to the leader.
 *
 * One stream a request (METHOD_API): ApiRequest up; ApiResponse down, then, if it says so, raw
 * pieces of the body until the stream ends. SW_E_NO_LEADER in place of an answer: nothing was done,
 * look for the leader. */
#ifndef SWARM_MANAGER_API_FORWARD_H
#define SWARM_MANAGER_API_FORWARD_H

#include "common/base/list.h"
#include "common/http/http.h"
#include "common/rpc/rpc.h"

/**
 * forward_request() - follower: pass @req on over @conn and finish it
 * @put_off: copied; instead of an answer when the other one does not lead, or went away before it
 * answered a request that only reads: @req is as it was
 * @reads:   borrowed; a read is a member of this list until its answer begins
 */
struct forward_put_off {
    void (*fn)(void *arg, struct http_request *req, const struct sw_err *err);
    void *arg;
};
void forward_request(struct sw_rpc_conn *conn, struct http_request *req,
                     const struct forward_put_off *put_off, struct sw_list *reads);
/** forward_restart_reads() - cancel the @reads that wait on a connection other than @current, which
 * may be NULL, and run their handlers again. A leader that is cut off would never answer them. */
void forward_restart_reads(struct sw_list *reads, const struct sw_rpc_conn *current);
/** forward_on_open() - leader: on_open of METHOD_API; @arg is the struct http_router. */
void forward_on_open(struct sw_rpc_stream *s, void *arg);

#endif
