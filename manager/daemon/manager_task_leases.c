/* SPDX-License-Identifier: Apache-2.0
 * manager_task_leases.c - answers a node's request for the leases of exclusive tasks after a read
 * barrier. A leader that has been replaced without knowing it must not extend a lease. */
#include "common/base/alloc.h"
#include "manager/daemon/manager_priv.h"
#include "proto/pb.h"

#define REQUEST_BYTES_MAX (64u << 10) /* more than 10,000 tasks */

struct held_request {
    struct manager *m;
    struct sw_rpc_stream *stream; /* NULL once it has been closed */
    Swarm__V1__TaskLeaseRequest *request;
};

static void on_close(struct sw_rpc_stream *stream, const struct sw_err *err, void *arg)
{
    (void)stream;
    (void)err;
    ((struct held_request *)arg)->stream = NULL;
}

static void answer(const struct held_request *h, bool confirmed)
{
    static const struct sw_rpc_stream_cb answered = { 0 };
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TaskLeaseReply *reply = NULL;
    const struct view_node *n = NULL;
    struct sw_err err;

    sw_rpc_stream_set_cb(h->stream, &answered, NULL);
    if (confirmed && !h->m->stopping)
        n = view_node_by_id(h->m->view, sw_rpc_stream_peer(h->stream)->node_id.b);
    /* A copy of the machine may have taken over the session since the request was sent. */
    if (n == NULL ||
        dispatcher_conn(h->m->dispatcher, n->o->key) != sw_rpc_stream_conn(h->stream)) {
        (void)sw_err_set(&err, SW_E_UNAVAILABLE, "this manager cannot grant leases to the node");
        sw_rpc_stream_fail(h->stream, &err);
        return;
    }
    reply = pb_new(&swarm__v1__task_lease_reply__descriptor);
    driver_answer_leases(h->m->driver, n->o->key, h->request, reply);
    sw_rpc_reply_msg(h->stream, &reply->base);
}

static void on_confirmed(void *arg, int status, uint64_t index, int result)
{
    struct held_request *h = arg;

    (void)index;
    (void)result;
    if (h->stream != NULL)
        answer(h, status == 0);
    pb_free(h->request);
    sw_free(h);
}

void manager_on_task_leases(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    static const struct sw_rpc_stream_cb waiting = { .on_close = on_close };
    Swarm__V1__TaskLeaseRequest *request = NULL;
    struct manager *m = arg;
    struct held_request *h;
    struct sw_err err;
    int r = m->leading && !m->stopping
                ? 0
                : sw_err_set(&err, SW_E_NO_LEADER, "this manager is not the leader");

    if (r == 0 && len > REQUEST_BYTES_MAX)
        r = sw_err_set(&err, SW_E_INVALID, "too many tasks in a request for leases");
    if (r == 0)
        r = pb_unpack(&swarm__v1__task_lease_request__descriptor, bytes, len, &request, &err);
    if (r < 0) {
        sw_rpc_stream_fail(s, &err);
        return;
    }
    h = sw_malloc(sizeof(*h));
    *h = (struct held_request){ m, s, request };
    sw_rpc_stream_set_cb(s, &waiting, h);
    r = consensus_read_barrier(m->consensus, on_confirmed, h, &err);
    if (r != 0)
        on_confirmed(h, r == CONSENSUS_READ_NOW ? 0 : r, 0, 0);
}
