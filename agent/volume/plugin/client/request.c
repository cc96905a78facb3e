/* SPDX-License-Identifier: Apache-2.0
 * request.c - one HTTP exchange with a plugin, limited in time and size. */
#include "agent/volume/plugin/client/plugin_priv.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/http/client.h"

#define MEDIA_TYPE    "application/vnd.docker.plugins.v1.2+json"
#define REPLY_MAX_MIB 4u /* a list of about 20,000 volumes */

struct plugin_request {
    struct http_call *http;
    struct sw_timer deadline;
    struct sw_err late; /* what @deadline reports */
    int status;
    struct sw_buf body;
    plugin_done *done;
    void *arg;
};

void plugin_request_cancel(struct plugin_request *r)
{
    if (r == NULL)
        return;
    http_call_cancel(r->http);
    sw_timer_fini(&r->deadline);
    sw_buf_fini(&r->body);
    sw_free(r);
}

void plugin_request_abort(struct plugin_request *r)
{
    http_call_cancel(sw_steal(r->http));
    (void)sw_err_set(&r->late, SW_E_PROTOCOL, "it was disabled before it replied");
    sw_timer_start(&r->deadline, 0);
}

static void finish(struct plugin_request *r, const json_t *reply, const struct sw_err *err)
{
    r->done(r->arg, reply, err);
    plugin_request_cancel(r);
}

static void on_deadline(void *arg)
{
    struct plugin_request *r = arg;

    finish(r, NULL, &r->late);
}

static void on_head(struct http_call *c, const struct http_call_head *head, void *arg)
{
    (void)c;
    ((struct plugin_request *)arg)->status = head->status;
}

static void on_body(struct http_call *c, const void *data, size_t len, void *arg)
{
    struct plugin_request *r = arg;
    struct sw_err err;

    (void)c;
    sw_buf_add(&r->body, data, len);
    if (r->body.len <= (size_t)REPLY_MAX_MIB << 20)
        return;
    (void)sw_err_set(&err, SW_E_PROTOCOL, "the reply is larger than %u MiB", REPLY_MAX_MIB);
    finish(r, NULL, &err);
}

static void on_end(struct http_call *c, const struct sw_err *failed, void *arg)
{
    struct plugin_request *r = arg;
    json_auto_t *reply = NULL;
    struct sw_err err;

    (void)c;
    r->http = NULL;
    if (failed == NULL)
        (void)plugin_decode_reply(r->status, sw_buf_str(&r->body), r->body.len, &reply, &err);
    else if (failed->code == SW_E_UNAVAILABLE)
        (void)sw_err_set(&err, SW_E_UNAVAILABLE, "it does not accept connections");
    else
        (void)sw_err_set(&err, SW_E_PROTOCOL, "%s", failed->msg);
    finish(r, reply, reply != NULL ? NULL : &err);
}

static int append(const char *text, size_t len, void *buf)
{
    sw_buf_add(buf, text, len);
    return 0;
}

struct plugin_request *plugin_request(const struct plugin *p, const char *method,
                                      const json_t *body, uint64_t timeout_ms, plugin_done *done,
                                      void *arg)
{
    static const struct http_header headers[] = { { "Accept", MEDIA_TYPE },
                                                  { "Content-Type", MEDIA_TYPE } };
    static const struct http_call_ops ops = { .on_head = on_head,
                                              .on_body = on_body,
                                              .on_end = on_end };
    SW_CLEANUP(sw_free_ptr) char *target = sw_asprintf("/%s", method);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct plugin_request *r = sw_calloc(1, sizeof(*r));
    struct http_call_options o = { .to.socket_path = p->address.text,
                                   .method = "POST",
                                   .target = target,
                                   .headers = headers,
                                   .n_headers = SW_ARRAY_LEN(headers),
                                   .tcp = p->address.tcp.ss_family != AF_UNSPEC ? &p->address.tcp
                                                                                : NULL };

    r->done = done;
    r->arg = arg;
    sw_timer_init(&r->deadline, p->all->o.loop, on_deadline, r);
    if (body != NULL)
        (void)json_dump_callback(body, append, &text, JSON_COMPACT);
    else
        sw_buf_puts(&text, "{}");
    o.body_len = (int64_t)text.len;
    if (http_call_start(&r->http, p->all->o.loop, &o, &ops, r, &r->late) < 0) {
        r->late.code = SW_E_UNAVAILABLE;
        sw_timer_start(&r->deadline, 0);
        return r;
    }
    (void)http_call_write(r->http, text.data, text.len);
    (void)sw_err_set(&r->late, SW_E_DEADLINE, "no reply within %u s",
                     (unsigned)(timeout_ms / 1000));
    sw_timer_start(&r->deadline, timeout_ms);
    return r;
}
