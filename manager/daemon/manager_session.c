/* SPDX-License-Identifier: Apache-2.0
 * manager_session.c - passes a node's new session to the dispatcher after a read barrier.
 *
 * A leader that has been replaced without knowing it would send a complete assignment that lacks
 * the tasks which the node got from its successor, and the node would remove their containers. */
#include "manager/daemon/manager_priv.h"

static void on_confirmed(struct manager *m, struct sw_rpc_stream *stream, bool is_leader,
                         const void *request)
{
    struct sw_err err;

    (void)request;
    if (!is_leader || m->stopping) {
        (void)sw_err_set(&err, SW_E_NO_LEADER, "this manager is not the leader");
        sw_rpc_stream_fail(stream, &err);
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
