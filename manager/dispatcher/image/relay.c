/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/image/relay.h"

#include "common/base/alloc.h"
#include "common/base/list.h"
#include "common/io/timer.h"
#include "proto/pb.h"
#include "swarm/v1/node.pb-c.h"

#define REQUEST_MAX 4096u /* bytes */

struct relay {           /* lives as long as @requester */
    struct sw_list link; /* in relays */
    struct sw_timer idle;
    struct dispatcher *d;
    uint32_t method;
    struct sw_rpc_stream *requester;
    struct sw_rpc_stream *holder; /* NULL before the request, and after the holder's end */
    bool requested;
};

/* A process has one dispatcher, and a stream may outlive its leadership. */
static struct sw_list relays = { &relays, &relays };

static void relay_free(struct relay *r)
{
    if (r->holder != NULL)
        sw_rpc_stream_cancel(r->holder);
    sw_timer_fini(&r->idle);
    sw_list_del(&r->link);
    sw_free(r);
}

static void relay_fail(struct relay *r, const struct sw_err *err)
{
    sw_rpc_stream_fail(r->requester, err);
    relay_free(r);
}

static void on_idle(void *arg)
{
    struct relay *r = arg;
    struct sw_err err;

    /* An error would wait behind the data that the requester does not read, and keep it in memory. */
    if (sw_rpc_stream_queued(r->requester) > 0) {
        sw_rpc_stream_cancel(r->requester);
        relay_free(r);
        return;
    }
    (void)sw_err_set(&err, SW_E_DEADLINE, "the relayed transfer has stalled");
    relay_fail(r, &err);
}

/* ---- the holder's stream --------------------------------------------------------------------- */

static void holder_on_message(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    struct relay *r = arg;
    struct sw_err err;
    int sent = sw_rpc_stream_send(r->requester, bytes, len, &err);

    sw_timer_start(&r->idle, IMAGE_RELAY_IDLE_MS);
    if (sent < 0)
        relay_fail(r, &err);
    else if (sent == SW_RPC_FULL)
        sw_rpc_stream_pause(s);
}

static void holder_on_end(struct sw_rpc_stream *s, void *arg)
{
    (void)s;
    sw_rpc_stream_end(((struct relay *)arg)->requester);
}

static void holder_on_close(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    struct relay *r = arg;

    (void)s;
    r->holder = NULL;
    if (err != NULL)
        relay_fail(r, err);
}

/* ---- the requester's stream ------------------------------------------------------------------ */

static int holder_of(uint32_t method, const uint8_t *bytes, size_t len, uint64_t *out,
                     struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ImageGetRequest *image = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__BlobGetRequest *blob = NULL;
    int r = method == SWARM__V1__METHOD__METHOD_IMAGE_GET
                ? pb_unpack(&swarm__v1__image_get_request__descriptor, bytes, len, &image, err)
                : pb_unpack(&swarm__v1__blob_get_request__descriptor, bytes, len, &blob, err);

    *out = image != NULL ? image->holder : blob != NULL ? blob->holder : 0;
    return r;
}

static int pass_request(struct relay *r, const uint8_t *bytes, size_t len, struct sw_err *err)
{
    static const struct sw_rpc_stream_cb cb = { holder_on_message, holder_on_end, NULL,
                                                holder_on_close };
    const struct sw_rpc_open open = {
        .method = r->method, .priority = SW_RPC_BULK, .cb = &cb, .arg = r
    };
    struct sw_rpc_conn *conn;
    uint64_t node;

    if (r->requested || len > REQUEST_MAX)
        return sw_err_set(err, SW_E_PROTOCOL, "malformed request for an image");
    r->requested = true;
    if (holder_of(r->method, bytes, len, &node, err) < 0)
        return err->code;
    conn = dispatcher_conn(r->d, node);
    if (conn == NULL)
        return sw_err_set(err, SW_E_UNAVAILABLE, "the node is not connected to the leader");
    if (sw_rpc_stream_open(&r->holder, conn, &open, err) < 0 ||
        sw_rpc_stream_send(r->holder, bytes, len, err) < 0)
        return err->code;
    sw_rpc_stream_end(r->holder);
    return 0;
}

static void requester_on_message(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len,
                                 void *arg)
{
    struct sw_err err;

    (void)s;
    if (pass_request(arg, bytes, len, &err) < 0)
        relay_fail(arg, &err);
}

static void requester_on_writable(struct sw_rpc_stream *s, void *arg)
{
    struct relay *r = arg;

    (void)s;
    if (r->holder != NULL)
        sw_rpc_stream_resume(r->holder);
}

static void requester_on_close(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    (void)s;
    (void)err;
    relay_free(arg);
}

/* Return: whether the node of @s may have another stream. */
static bool has_room(const struct sw_rpc_stream *s)
{
    const struct sw_id *node = &sw_rpc_stream_peer(s)->node_id;
    unsigned all = 0, own = 0;

    sw_list_each(l, &relays)
    {
        const struct relay *r = sw_list_entry(l, struct relay, link);

        all++;
        own += sw_id_equal(&sw_rpc_stream_peer(r->requester)->node_id, node);
    }
    return all < IMAGE_RELAYS_MAX && own < IMAGE_RELAYS_PER_NODE;
}

void image_relay_open(struct uv_loop_s *loop, struct dispatcher *d, struct sw_rpc_stream *s,
                      uint32_t method)
{
    static const struct sw_rpc_stream_cb cb = { requester_on_message, NULL, requester_on_writable,
                                                requester_on_close };
    struct relay *r = has_room(s) ? sw_calloc(1, sizeof(*r)) : NULL;
    struct sw_err err;

    if (r == NULL) {
        (void)sw_err_set(&err, SW_E_UNAVAILABLE, "the leader cannot relay any more images now");
        sw_rpc_stream_fail(s, &err);
        return;
    }
    sw_timer_init(&r->idle, loop, on_idle, r);
    r->d = d;
    r->method = method;
    r->requester = s;
    sw_timer_start(&r->idle, IMAGE_RELAY_IDLE_MS);
    sw_list_push_back(&relays, &r->link);
    sw_rpc_stream_set_cb(s, &cb, r);
}
