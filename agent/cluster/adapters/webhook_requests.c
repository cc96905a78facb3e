/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/adapters/webhook_requests.h"

#include "agent/image/registry/post.h"
#include "common/base/alloc.h"
#include "proto/pb.h"
#include "swarm/v1/dispatcher.pb-c.h"
#include "swarm/v1/webhook.pb-c.h"

struct call {
    struct sw_rpc_stream *stream;
    struct registry_query *query;
};

static uint32_t number_of(const json_t *answer, const char *member)
{
    json_int_t n = json_integer_value(json_object_get(answer, member));

    return n < 0 ? 0 : n > UINT32_MAX ? UINT32_MAX : (uint32_t)n;
}

static void on_posted(void *arg, const json_t *answer, const struct sw_err *failed)
{
    SW_CLEANUP(sw_free_ptr) struct call *c = arg;
    Swarm__V1__WebhookReply reply = SWARM__V1__WEBHOOK_REPLY__INIT;
    struct sw_err err;

    sw_rpc_stream_set_cb(c->stream, NULL, NULL);
    if (failed == NULL) {
        reply.status = number_of(answer, "status");
        reply.retry_after_s = number_of(answer, "retry_after");
        sw_rpc_reply_msg(c->stream, &reply.base);
        return;
    }
    err = *failed;
    if (err.code == SW_E_DEADLINE) /* the query's own message speaks of a registry */
        (void)sw_err_set(&err, SW_E_DEADLINE, "the server did not respond in time");
    sw_rpc_stream_fail(c->stream, &err);
}

static void on_close(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    struct call *c = arg;

    (void)s;
    (void)err;
    registry_ask_cancel(c->query);
    sw_free(c);
}

static int start(const struct webhook_requests *w, struct sw_rpc_stream *s, const uint8_t *bytes,
                 size_t len, struct sw_err *err)
{
    static const struct sw_rpc_stream_cb cb = { .on_close = on_close };
    SW_CLEANUP(pb_free_ptr) Swarm__V1__WebhookRequest *r = NULL;
    SW_CLEANUP(sw_free_ptr) struct call *c = sw_calloc(1, sizeof(*c));

    c->stream = s;
    if (pb_unpack(&swarm__v1__webhook_request__descriptor, bytes, len, &r, err) < 0 ||
        registry_post(&c->query, w->registry, w->loop,
                      &(struct registry_post){ r->url, r->headers, r->n_headers, r->body },
                      on_posted, c, err) < 0)
        return err->code;
    sw_rpc_stream_set_cb(s, &cb, sw_steal(c));
    return 0;
}

static void on_call(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    struct sw_err err;

    if (start(arg, s, bytes, len, &err) < 0)
        sw_rpc_stream_fail(s, &err);
}

struct sw_rpc_method webhook_request_method(struct webhook_requests *w)
{
    return (struct sw_rpc_method){ .method = SWARM__V1__METHOD__METHOD_WEBHOOK,
                                   .name = "node.webhook",
                                   .allow = SW_RPC_MANAGER | SW_RPC_LOCAL,
                                   .on_call = on_call,
                                   .arg = w };
}
