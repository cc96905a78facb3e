/* SPDX-License-Identifier: Apache-2.0
 * node_request.c - see node_request.h.
 *
 * This helper is not in manager/dispatcher because manager/https and manager/backup are below
 * that. They get the connections from manager/daemon/manager_conns.c.
 *
 * ACME steps and webhooks do not use node_request_retry(). They start a new request for each
 * attempt, because their pure planners decide when it is due. So do image copies, which choose
 * another node each time. */
#include "manager/leader/node_request.h"

#include <assert.h>

#include "proto/pb.h"

struct sw_rpc_conn *node_conn(const struct node_conns *conns, uint64_t node)
{
    return conns->of_session(conns->arg, node);
}

bool node_request_in_flight(const struct node_request *r)
{
    return r->stream != NULL;
}

void node_request_cancel(struct node_request *r)
{
    if (r->stream != NULL)
        sw_rpc_stream_cancel(sw_steal(r->stream));
    sw_timer_fini(&r->timer);
}

/* ---- replies --------------------------------------------------------------------------------- */

/* @failed may point into @r, which done() may free. */
static void fail(struct node_request *r, const struct sw_err *failed)
{
    const struct sw_err copy = *failed;

    node_request_cancel(r);
    r->o.done(r->o.arg, NULL, &copy);
}

static void receive(struct node_request *r, const uint8_t *bytes, size_t len)
{
    SW_CLEANUP(pb_free_ptr) void *decoded = NULL;
    const struct node_bytes raw = { bytes, len };
    const struct node_request_options *o = &r->o;

    if (o->reply_max_bytes != 0 && len > o->reply_max_bytes) {
        (void)sw_err_set(&r->err, SW_E_PROTOCOL, "the node's reply is too long");
        fail(r, &r->err);
    } else if (o->reply_type != NULL &&
               pb_unpack(o->reply_type, bytes, len, &decoded, &r->err) < 0) {
        fail(r, &r->err);
    } else if (o->on_part != NULL) {
        o->on_part(o->arg, decoded != NULL ? decoded : &raw);
    } else {
        o->done(o->arg, decoded != NULL ? decoded : &raw, NULL);
    }
}

static void on_reply(const uint8_t *bytes, size_t len, const struct sw_err *failed, void *arg)
{
    struct node_request *r = arg;

    r->stream = NULL;
    if (failed != NULL)
        fail(r, failed);
    else
        receive(r, bytes, len);
}

static void on_part(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    (void)s;
    receive(arg, bytes, len);
}

static void on_parts_ended(struct sw_rpc_stream *s, const struct sw_err *failed, void *arg)
{
    struct node_request *r = arg;

    (void)s;
    r->stream = NULL;
    r->o.done(r->o.arg, NULL, failed);
}

/* ---- attempts -------------------------------------------------------------------------------- */

static int send_for_reply(struct node_request *r, struct sw_rpc_conn *conn, struct sw_err *err)
{
    const struct sw_rpc_call call = { .method = r->o.method,
                                      .priority = r->o.priority,
                                      .deadline_ms = r->o.deadline_ms,
                                      .msg = r->o.message,
                                      .bytes = r->o.bytes.data,
                                      .len = r->o.bytes.len,
                                      .done = on_reply,
                                      .arg = r,
                                      .handle = &r->stream };

    return sw_rpc_call(conn, &call, err);
}

static int send_for_parts(struct node_request *r, struct sw_rpc_conn *conn, struct sw_err *err)
{
    static const struct sw_rpc_stream_cb cb = { .on_message = on_part, .on_close = on_parts_ended };
    const struct node_request_options *o = &r->o;
    const struct sw_rpc_open open = { o->method, o->priority, o->deadline_ms, &cb, r };

    if (sw_rpc_stream_open(&r->stream, conn, &open, err) < 0 ||
        (o->message != NULL ? sw_rpc_stream_send_msg(r->stream, o->message, err)
                            : sw_rpc_stream_send(r->stream, o->bytes.data, o->bytes.len, err)) < 0)
        return err->code;
    sw_rpc_stream_end(r->stream);
    return 0;
}

static int send_request(struct node_request *r, struct sw_err *err)
{
    const struct node_conns *conns = r->o.conns;
    const bool any = r->o.node == NODE_ANY_MANAGER;
    struct sw_rpc_conn *conn =
        any ? conns->of_any_manager(conns->arg, r->o.failures) : node_conn(conns, r->o.node);

    r->unreachable = conn == NULL;
    if (conn == NULL)
        return sw_err_set(err, SW_E_UNAVAILABLE, "%s",
                          any ? "the manager has no connection to a swarmd"
                              : "the node is not connected to the leader");
    return r->o.on_part != NULL ? send_for_parts(r, conn, err) : send_for_reply(r, conn, err);
}

/* At least 1 ms: a done() that starts again after each failure must not keep the loop from polling. */
static void wait_for(struct node_request *r, uint64_t delay_ms, void (*then)(void *arg))
{
    node_request_cancel(r);
    sw_timer_init(&r->timer, r->o.conns->loop, then, r);
    sw_timer_start(&r->timer, SW_MAX(delay_ms, 1));
}

static void on_not_sent(void *arg)
{
    struct node_request *r = arg;

    fail(r, &r->err);
}

static void attempt(void *arg)
{
    struct node_request *r = arg;

    node_request_cancel(r);
    if (send_request(r, &r->err) < 0)
        wait_for(r, 0, on_not_sent);
}

void node_request_start(struct node_request *r, const struct node_request_options *o)
{
    assert(o->deadline_ms != 0 || o->on_part != NULL);
    r->o = *o;
    attempt(r);
}

void node_request_retry(struct node_request *r, uint64_t delay_ms)
{
    assert(!node_request_in_flight(r));
    r->o.failures++;
    wait_for(r, delay_ms, attempt);
}
