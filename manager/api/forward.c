/* SPDX-License-Identifier: Apache-2.0
 * forward.c - the follower's half. The leader's is forward_serve.c. */
#include "manager/api/forward.h"

#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/http/docker.h"
#include "common/rules/node/release.h"
#include "manager/view/label/list.h"
#include "proto/pb.h"
#include "swarm/v1/dispatcher.pb-c.h"

struct forward {
    struct sw_list link; /* among the reads without an answer, or in no list */
    struct sw_rpc_stream *stream;
    struct http_request *req;
    struct forward_put_off put_off;
    bool started;
};

static bool is_read(const struct http_request *req)
{
    return strcmp(http_method(req), "GET") == 0 || http_is_head(req);
}

static void forward_free(struct forward *f)
{
    sw_list_del(&f->link);
    sw_free(f);
}

/* There was no answer, only @err. */
static void unanswered(const struct forward *f, const struct sw_err *err)
{
    struct sw_err local = *err;

    if (err->code == SW_E_NO_LEADER || is_read(f->req)) {
        http_on_close(f->req, NULL, NULL);
        http_on_drain(f->req, NULL, NULL);
        f->put_off.fn(f->put_off.arg, f->req, err);
        return;
    }
    (void)sw_err_wrap(&local, "the leader went away before it answered: the request may or may not "
                              "have been carried out");
    http_reply_err(f->req, &local);
}

static void finish(struct forward *f, const struct sw_err *err)
{
    if (err != NULL && f->started)
        http_abort(f->req);
    else if (err != NULL)
        unanswered(f, err);
    else if (f->started)
        http_stream_end(f->req);
    else
        http_reply_error(f->req, 500, "the leader gave no answer");
    forward_free(f);
}

static void start(struct forward *f, const uint8_t *bytes, size_t len)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ApiResponse *r = NULL;
    const char *type = NULL;
    struct sw_err err;

    if (pb_unpack(&swarm__v1__api_response__descriptor, bytes, len, &r, &err) < 0) {
        sw_rpc_stream_cancel(f->stream);
        finish(f, &err);
        return;
    }
    for (size_t i = 0; i < r->n_headers; i++) {
        if (strcasecmp(r->headers[i]->key, "content-type") == 0)
            type = r->headers[i]->value;
        else if (strcasecmp(r->headers[i]->key, "content-length") != 0)
            http_set_header(f->req, r->headers[i]->key, r->headers[i]->value);
    }
    if (type != NULL && strcmp(type, "application/json") == 0)
        http_set_stall_timeout(f->req, HTTP_STALL_S);
    if (!r->more) {
        sw_rpc_stream_cancel(f->stream);
        if (r->body.len > 0 || type != NULL)
            http_reply(f->req, (int)r->status, type, r->body.data, r->body.len);
        else
            http_reply_empty(f->req, (int)r->status);
        forward_free(f);
        return;
    }
    f->started = true;
    sw_list_del(&f->link);
    http_stream_start(f->req, (int)r->status, type);
    if (r->body.len > 0)
        (void)http_stream_write(f->req, r->body.data, r->body.len);
}

static void on_drain(struct http_request *req, void *arg)
{
    (void)req;
    sw_rpc_stream_resume(((struct forward *)arg)->stream);
}

static void on_message(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    struct forward *f = arg;

    if (!f->started)
        start(f, bytes, len);
    else if (http_stream_write(f->req, bytes, len) > HTTP_STREAM_HIGH)
        sw_rpc_stream_pause(s); /* a slow client: the leader runs out of credit */
}

static void on_end(struct sw_rpc_stream *s, void *arg)
{
    sw_rpc_stream_cancel(s);
    finish(arg, NULL);
}

static void on_close(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    (void)s;
    finish(arg, err);
}

static void on_client_gone(struct http_request *req, void *arg)
{
    struct forward *f = arg;

    sw_rpc_stream_cancel(f->stream);
    http_abort(req);
    forward_free(f);
}

static const struct sw_rpc_stream_cb forward_cb = { on_message, on_end, NULL, on_close };

/* A leader of the previous release would refuse an API version that is newer than its own. The
 * prefix is therefore left out; the node agent adapts the few responses that depend on the version. */
static const char *without_version(const char *target)
{
    size_t n = strncmp(target, "/v", 2) == 0 ? strspn(target + 2, "0123456789.") : 0;

    return n > 0 && target[2 + n] == '/' ? target + 2 + n : target;
}

static int send_request(struct forward *f, struct sw_err *err)
{
    /* These carry data beyond the body. */
    static const char *const headers[] = {
        DOCKER_IMAGE_DIGEST_HEADER, DOCKER_AUTH_HEADER,   "User-Agent",
        SW_RELEASE_HEADER,          DOCKER_AUTHOR_HEADER, DOCKER_IMAGE_VOLUMES_HEADER,
        DOCKER_DEPLOY_HEADER
    };
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ApiRequest *m = pb_new(&swarm__v1__api_request__descriptor);
    size_t len;
    const char *body = http_body(f->req, &len);

    pb_set_string(&m->method, http_method(f->req));
    pb_set_string(&m->target, without_version(http_target(f->req)));
    pb_set_bytes(&m->body, body, len);
    for (size_t i = 0; i < SW_ARRAY_LEN(headers); i++) {
        if (http_header(f->req, headers[i]) != NULL)
            label_list_add(&m->n_headers, &m->headers, headers[i], http_header(f->req, headers[i]));
    }
    return sw_rpc_stream_send_msg(f->stream, &m->base, err);
}

void forward_request(struct sw_rpc_conn *conn, struct http_request *req,
                     const struct forward_put_off *put_off, struct sw_list *reads)
{
    struct forward *f = sw_calloc(1, sizeof(*f));
    struct sw_rpc_open open = { .method = SWARM__V1__METHOD__METHOD_API,
                                .cb = &forward_cb,
                                .arg = f };
    struct sw_err err;

    sw_list_init(&f->link);
    f->req = req;
    f->put_off = *put_off;
    if (sw_rpc_stream_open(&f->stream, conn, &open, &err) < 0) {
        put_off->fn(put_off->arg, req, &err); /* the connection has just gone */
        forward_free(f);
        return;
    }
    if (send_request(f, &err) < 0) {
        sw_rpc_stream_cancel(f->stream);
        finish(f, &err);
        return;
    }
    http_on_close(req, on_client_gone, f);
    http_on_drain(req, on_drain, f);
    if (is_read(req))
        sw_list_push_back(reads, &f->link);
}

void forward_restart_reads(struct sw_list *reads, const struct sw_rpc_conn *current)
{
    /* A handler that forwards its request again adds it at the end, with the current connection. */
    sw_list_each_safe(l, reads)
    {
        struct forward *f = sw_list_entry(l, struct forward, link);
        struct http_request *req = f->req;

        if (sw_rpc_stream_conn(f->stream) == current)
            continue;
        sw_rpc_stream_cancel(f->stream);
        forward_free(f);
        http_on_close(req, NULL, NULL);
        http_on_drain(req, NULL, NULL);
        http_again(req);
    }
}
