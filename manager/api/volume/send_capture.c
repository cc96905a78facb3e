/* SPDX-License-Identifier: Apache-2.0
 * send_capture.c - make the response of the route "export" the body of a request to "stage".
 *
 * A client that did so itself would pass every byte through swarmd and four more sockets. Both requests take the
 * ordinary routes, so the nodes check them as usual.
 *
 *   request "stage" --it reads--> request "export" --its end--> end the body --the response of "stage"--> done
 *
 * Only the bytes are passed on inside a callback of the other request. Everything else waits for advance(). */

#include <string.h>

#include "common/backup/line.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/http/exchange.h"
#include "common/json/member.h"
#include "common/rules/name.h"
#include "manager/api/api_priv.h"
#include "manager/api/backup/lines.h"

#define PROGRESS_MS 250

struct side {
    struct sending *s;
    struct http_request *req; /* NULL before and after */
    bool has_begun, is_complete;
};

struct sending {
    struct http_request *req; /* NULL once it is finished */
    json_t *body;
    struct side export, stage;
    bool is_reading; /* the stage */
    struct sw_timer advance;
    int64_t bytes, shown_ms;
    struct sw_err failure; /* the first one; its code is 0 if there is none */
};

static void fail(struct sending *s, const char *why)
{
    if (s->failure.code == 0)
        (void)sw_err_set(&s->failure, SW_E_UNAVAILABLE, "%s", why);
}

/* Return: the request, which the caller finishes. The end of the last side frees @s. */
static struct http_request *release(struct sending *s)
{
    struct http_request *req = s->req;

    if (s->export.req != NULL)
        http_exchange_gone(s->export.req);
    if (s->stage.req != NULL)
        http_exchange_gone(s->stage.req);
    http_on_close(req, NULL, NULL);
    sw_timer_fini(&s->advance);
    json_decref(s->body);
    s->req = NULL;
    if (s->export.req == NULL && s->stage.req == NULL)
        sw_free(s);
    return req;
}

/* ---- the two requests ------------------------------------------------------------------------ */

static void op_start(void *transport, const struct http_answer_head *head)
{
    const struct side *side = transport;
    SW_CLEANUP(sw_free_ptr) char *text = head->body;
    json_auto_t *error = text != NULL ? json_loadb(text, head->len, 0, NULL) : NULL;
    const char *message = sw_json_text(error, "message");

    if (side == &side->s->export ? head->status != 200 || head->kind != HTTP_ANSWER_STREAM
                                 : head->status != 204 || head->kind != HTTP_ANSWER_WHOLE) {
        fail(side->s, *message != '\0' ? message : "a node has sent an unexpected response");
        sw_timer_start(&side->s->advance, 0);
    }
}

static size_t op_write(void *transport, const void *data, size_t len)
{
    struct sending *s = ((struct side *)transport)->s;
    const int64_t total = sw_json_int(s->body, "Bytes");

    if (s->failure.code != 0 ||
        s->stage.req == NULL) /* the node needs no padding after the end marker */
        return 0;
    s->bytes += (int64_t)len;
    if (sw_mono_ms() - s->shown_ms >= PROGRESS_MS) {
        s->shown_ms = sw_mono_ms();
        (void)http_stream_json(s->req,
                               BACKUP_LINE(.id = sw_json_text(s->body, "Shown"),
                                           .status = "sending", .has_progress = true,
                                           .current = SW_MIN(s->bytes, total), .total = total));
    }
    http_exchange_body(s->stage.req, data, len);
    return s->is_reading ? 0 : HTTP_STREAM_HIGH + 1;
}

static void op_read(void *transport, bool on)
{
    struct sending *s = ((struct side *)transport)->s;

    if (transport != &s->stage || s->req == NULL)
        return;
    s->is_reading = on;
    if (on)
        sw_timer_start(&s->advance, 0);
}

static void op_end(void *transport, enum http_end how)
{
    struct side *side = transport;
    struct sending *s = side->s;

    side->req = NULL;
    side->is_complete = how == HTTP_END_OK;
    if (!side->is_complete)
        fail(s, "the transfer between the nodes was interrupted");
    if (s->req != NULL)
        sw_timer_start(&s->advance, 0);
    else if (s->export.req == NULL && s->stage.req == NULL)
        sw_free(s);
}

/* @target is owned. */
static void begin(struct side *side, char *target, int64_t body_len)
{
    static const struct http_exchange_ops ops = { op_start, op_write, op_read, op_end };
    const struct http_exchange_head head = { .method = "POST",
                                             .target = target,
                                             .body_len = body_len };
    struct sw_err err;

    side->has_begun = true;
    if (http_exchange_new(&side->req, http_exchange_router(side->s->req), &head, &ops, side, &err) <
        0)
        op_end(side, HTTP_END_ABORT);
    sw_free(target);
}

static void advance(void *arg)
{
    struct sending *s = arg;
    const char *path = http_path(s->req);

    /* An export can still fail after the last block of its archive, so only both ends mean success. */
    if (s->stage.is_complete && !s->export.has_begun)
        fail(s, "the node has responded before it got the archive");
    if (s->failure.code != 0 || (s->stage.is_complete && s->export.is_complete)) {
        (void)http_stream_json(s->req, s->failure.code != 0 ? BACKUP_LINE(.error = s->failure.msg,
                                                                          .code = s->failure.code)
                                                            : BACKUP_LINE(.result = json_null()));
        http_stream_end(release(s));
    } else if (s->is_reading && !s->export.has_begun) {
        begin(&s->export,
              sw_asprintf("%.*s/export?compact=1", (int)(strrchr(path, '/') - path), path), 0);
    } else if ((s->is_reading || s->stage.is_complete) && s->export.req != NULL) {
        http_exchange_drained(s->export.req);
    } else if (s->is_reading) {
        http_exchange_body_end(s->stage.req);
    }
}

static void on_client_gone(struct http_request *req, void *arg)
{
    (void)req;
    http_abort(release(arg));
}

/* POST /nodes/{id}/captures/{capture}/volumes/{name}/send, with the node in "To", its "Volume"
 * and the ID of the "Restore". It responds with the lines of common/backup/line.h, whose progress repeats "Shown" and
 * "Bytes". */
void api_on_send_capture(struct http_request *req, void *arg)
{
    const struct api *a = arg;
    json_auto_t *body = NULL;
    struct sending *s;
    struct sw_err err;

    /* All of these become parts of a URL. */
    if (http_body_json(req, false, &body, &err) < 0 || strpbrk(http_path(req), "?%") != NULL ||
        sw_name_volume(sw_json_text(body, "To"), &err) < 0 ||
        sw_name_volume(sw_json_text(body, "Volume"), &err) < 0 ||
        sw_name_volume(sw_json_text(body, "Restore"), &err) < 0) {
        http_reply_error(req, 400, "the path, To, Volume and Restore must have valid names or IDs");
        return;
    }
    s = sw_malloc(sizeof(*s));
    *s = (struct sending){ .req = req, .body = json_incref(body), .export.s = s, .stage.s = s };
    sw_timer_init(&s->advance, a->o.loop, advance, s);
    http_stream_start(req, 200, API_LINES_TYPE);
    http_on_close(req, on_client_gone, s);
    begin(&s->stage,
          sw_asprintf("/nodes/%s/volumes/%s/stage?restore=%s&copy=1", sw_json_text(body, "To"),
                      sw_json_text(body, "Volume"), sw_json_text(body, "Restore")),
          -1);
}
