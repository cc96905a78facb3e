/* SPDX-License-Identifier: Apache-2.0
 * manager_session.c - opens a node's session and extends the leases of its tasks, both after a read barrier.
 *
 * A leader that has been replaced without knowing it would send a complete assignment that lacks
 * the tasks which the node got from its successor, and the node would remove their containers.
 * Nor may such a leader extend the lease of an exclusive task. */
#include "common/base/alloc.h"
#include "manager/daemon/manager_priv.h"
#include "proto/pb.h"

static void on_confirmed(struct manager *m, struct sw_rpc_stream *stream, bool is_leader,
                         const void *request)
{

    (void)request;
    if (!is_leader || m->stopping) {
        manager_refuse(stream, SW_E_NO_LEADER, "this manager is not the leader");
        return;
    }
    sw_rpc_stream_resume(stream);
    dispatcher_on_session(stream, m->dispatcher);
}

void manager_on_session(struct sw_rpc_stream *stream, void *arg)
{
    struct manager *m = arg;

    if (!m->leading) { /* the dispatcher tells the node who is */
        dispatcher_on_session(stream, m->dispatcher);
        return;
    }
    sw_rpc_stream_pause(stream);
    manager_hold_stream(m, stream, on_confirmed, NULL);
}

#define REQUEST_BYTES_MAX (64u << 10) /* more than 10,000 tasks */

static void answer(struct manager *m, struct sw_rpc_stream *s, bool is_leader, const void *request)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TaskLeaseReply *reply = NULL;
    const struct view_node *n = NULL;

    if (is_leader && !m->stopping)
        n = view_node_by_id(m->view, sw_rpc_stream_peer(s)->node_id.b);
    /* A copy of the machine may have taken over the session since the request was sent. */
    if (n == NULL || dispatcher_conn(m->dispatcher, n->o->key) != sw_rpc_stream_conn(s)) {
        manager_refuse(s, SW_E_UNAVAILABLE, "this manager cannot grant leases to the node");
        return;
    }
    reply = pb_new(&swarm__v1__task_lease_reply__descriptor);
    driver_answer_leases(m->driver, n->o->key, request, reply);
    sw_rpc_reply_msg(s, &reply->base);
}

void manager_on_task_leases(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    Swarm__V1__TaskLeaseRequest *request = NULL;
    struct manager *m = arg;
    struct sw_err err;
    int r = m->leading && !m->stopping
                ? 0
                : sw_err_set(&err, SW_E_NO_LEADER, "this manager is not the leader");

    if (r == 0 && len > REQUEST_BYTES_MAX)
        r = sw_err_set(&err, SW_E_INVALID, "too many tasks in a request for leases");
    if (r == 0)
        r = pb_unpack(&swarm__v1__task_lease_request__descriptor, bytes, len, &request, &err);
    if (r < 0)
        sw_rpc_stream_fail(s, &err);
    else
        manager_hold_stream(m, s, answer, request);
}
