/* SPDX-License-Identifier: Apache-2.0
 * manager_session.c - passes a node's new session to the dispatcher after a read barrier.
 *
 * A leader that has been replaced without knowing it would send a complete assignment that lacks
 * the tasks which the node got from its successor, and the node would remove their containers. */
#include "common/base/alloc.h"
#include "manager/daemon/manager_priv.h"

struct held_session {
    struct manager *m;
    struct sw_rpc_stream *stream; /* NULL once it has been closed */
};

static void on_close(struct sw_rpc_stream *stream, const struct sw_err *err, void *arg)
{
    (void)stream;
    (void)err;
    ((struct held_session *)arg)->stream = NULL;
}

static void on_confirmed(void *arg, int status, uint64_t index, int result)
{
    struct held_session h = *(struct held_session *)arg;
    struct sw_err err;

    (void)index;
    (void)result;
    sw_free(arg);
    if (h.stream == NULL)
        return;
    if (status != 0 || h.m->stopping) {
        (void)sw_err_set(&err, SW_E_NO_LEADER, "this manager is not the leader");
        sw_rpc_stream_fail(h.stream, &err);
        return;
    }
    sw_rpc_stream_resume(h.stream);
    dispatcher_on_session(h.stream, h.m->dispatcher);
}

void manager_on_session(struct sw_rpc_stream *stream, void *arg)
{
    static const struct sw_rpc_stream_cb waiting = { .on_close = on_close };
    struct manager *m = arg;
    struct held_session *h;
    struct sw_err err;
    int r;

    if (!m->leading) { /* the dispatcher tells the node who is */
        dispatcher_on_session(stream, m->dispatcher);
        return;
    }
    h = sw_malloc(sizeof(*h));
    *h = (struct held_session){ m, stream };
    sw_rpc_stream_set_cb(stream, &waiting, h);
    sw_rpc_stream_pause(stream);
    r = consensus_read_barrier(m->consensus, on_confirmed, h, &err);
    if (r != 0)
        on_confirmed(h, r == CONSENSUS_READ_NOW ? 0 : r, 0, 0);
}
