/* SPDX-License-Identifier: Apache-2.0
 * stream.c - the node's end of METHOD_HTTPS. https.proto has the rules. */
#include <string.h>

#include "agent/https/proxy/priv.h"
#include "common/crypto/secret.h"
#include "common/log/log.h"
#include "proto/pb.h"

static void drop_pieces(struct proxy_stream *s)
{
    while (s->n_pieces > 0) {
        Swarm__V1__HttpsUpdate *u = s->pieces[--s->n_pieces];

        for (size_t i = 0; i < u->n_certificates; i++)
            sw_wipe(u->certificates[i]->key, strlen(u->certificates[i]->key));
        pb_free(u);
    }
    sw_free(sw_steal(s->pieces));
}

void proxy_stream_close(struct proxy *p)
{
    if (p->stream.rpc != NULL)
        sw_rpc_stream_cancel(p->stream.rpc);
    drop_pieces(&p->stream);
    p->stream = (struct proxy_stream){ 0 };
}

void proxy_stream_report(struct proxy *p)
{
    proxy_stream_report_requests(p, NULL, 0);
}

void proxy_stream_report_requests(struct proxy *p, Swarm__V1__HttpsRequests *const *requests,
                                  size_t n)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__HttpsReport *report = pb_new(&swarm__v1__https_report__descriptor);
    struct sw_err err;

    for (size_t i = 0; i < n; i++)
        pb_add(&report->n_requests, &report->requests, requests[i]);
    report->applied = p->stream.applied;
    proxy_probes_describe(p, report);
    if (p->stream.rpc != NULL && sw_rpc_stream_send_msg(p->stream.rpc, &report->base, &err) < 0)
        proxy_stream_close(p); /* the leader opens another */
}

static bool is_empty_copy(const struct proxy_stream *s)
{
    bool empty = false;

    for (size_t i = 0; i < s->n_pieces; i++)
        empty = (empty || s->pieces[i]->complete) && s->pieces[i]->options == NULL;
    return empty;
}

static void apply_pieces(struct proxy *p)
{
    size_t invalid = 0;

    for (size_t i = 0; i < p->stream.n_pieces; i++) {
        invalid += proxy_desired_update(&p->desired, p->stream.pieces[i]);
        p->has_routes = p->has_routes || p->stream.pieces[i]->complete;
    }
    if (invalid > 0)
        log_error("the leader sent invalid HTTPS routes or certificates count=%zu", invalid);
    p->forgetting = false;
    proxy_changed(p);
}

static void on_message(struct sw_rpc_stream *rpc, const uint8_t *bytes, size_t len, void *arg)
{
    Swarm__V1__HttpsUpdate *update = NULL;
    struct proxy *p = arg;
    struct proxy_stream *s = &p->stream;
    struct sw_err err;

    if (pb_unpack(&swarm__v1__https_update__descriptor, bytes, len, &update, &err) < 0) {
        sw_rpc_stream_fail(rpc, &err);
        s->rpc = NULL;
        proxy_stream_close(p);
        return;
    }
    pb_add(&s->n_pieces, &s->pieces, update);
    if (update->more)
        return;
    if (is_empty_copy(s))
        proxy_forget(p);
    else
        apply_pieces(p);
    s->sequence = update->sequence;
    s->version = p->version;
    drop_pieces(s);
    proxy_progressed(p);
}

static void on_close(struct sw_rpc_stream *rpc, const struct sw_err *err, void *arg)
{
    struct proxy *p = arg;

    (void)rpc;
    (void)err;
    p->stream.rpc = NULL;
    proxy_stream_close(p);
}

static void on_end(struct sw_rpc_stream *rpc, void *arg)
{
    sw_rpc_stream_set_cb(rpc, NULL, NULL);
    sw_rpc_stream_end(rpc);
    on_close(rpc, NULL, arg);
}

static void on_open(struct sw_rpc_stream *rpc, void *arg)
{
    static const struct sw_rpc_stream_cb cb = { on_message, on_end, NULL, on_close };
    struct proxy *p = arg;

    proxy_stream_close(p);
    p->stream.rpc = rpc;
    sw_rpc_stream_set_cb(rpc, &cb, p);
}

struct sw_rpc_method proxy_method(struct proxy *p)
{
    return (struct sw_rpc_method){ .method = SWARM__V1__HTTPS_METHOD__METHOD_HTTPS,
                                   .name = "node.https",
                                   .allow = SW_RPC_MANAGER,
                                   .on_open = on_open,
                                   .arg = p };
}
