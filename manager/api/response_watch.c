/* SPDX-License-Identifier: Apache-2.0
 *
 * How it works. A round runs the ordinary handlers of the paths, one after another, and then sends one line. Each
 * handler has the leadership confirmed, so a manager that has lost its quorum sends nothing after its next round is
 * due. Nothing is queued for a client that does not read: it later gets the responses as they are then. */
#include "manager/api/response_watch.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/http/exchange.h"
#include "manager/api/api_priv.h"

#define LINE_MS         200
#define ROUND_MS        1000 /* without a commit; verdicts also depend on the time */
#define PATHS_MAX       16
#define ROUND_MAX_BYTES ((size_t)4 << 20)

struct watch {
    struct sw_list link;
    struct api *a;
    struct http_request *req;   /* NULL once it is finished */
    struct http_request *inner; /* the request for the path @next, while it is open */
    struct sw_timer timer;
    json_t *paths;
    struct sw_buf sent[PATHS_MAX]; /* the last response for each */

    /* The current round, or else the last one. */
    uint64_t index; /* of the view at its start */
    int64_t start_ms;
    size_t next, total_bytes;
    int status; /* of the response in @body; 0 between rounds */
    struct sw_buf body, line;
};

/* Return: the request, which the caller finishes. */
static struct http_request *watch_free(struct watch *w)
{
    struct http_request *req = sw_steal(w->req);

    http_on_close(req, NULL, NULL);
    http_on_drain(req, NULL, NULL);
    sw_list_del(&w->link);
    sw_timer_fini(&w->timer);
    json_decref(w->paths);
    for (size_t i = 0; i < PATHS_MAX; i++)
        sw_buf_fini(&w->sent[i]);
    sw_buf_fini(&w->body);
    sw_buf_fini(&w->line);
    if (w->inner != NULL)
        http_exchange_gone(w->inner); /* op_end() frees the rest */
    else
        sw_free(w);
    return req;
}

/* ---- the request for one path ---------------------------------------------------------------- */

static size_t op_write(void *transport, const void *data, size_t len)
{
    struct watch *w = transport;

    w->total_bytes += len;
    if (w->req != NULL && len > 0 && w->total_bytes <= ROUND_MAX_BYTES)
        sw_buf_add(&w->body, data, len);
    return 0;
}

static void op_start(void *transport, const struct http_answer_head *head)
{
    struct watch *w = transport;

    w->status = head->status;
    (void)op_write(w, head->body, head->len);
    sw_free(head->body);
}

static void op_read(void *transport, bool on)
{
    (void)transport;
    (void)on;
}

static void op_end(void *transport, enum http_end how)
{
    struct watch *w = transport;

    if (w->req == NULL) {
        sw_free(w);
        return;
    }
    w->inner = NULL;
    if (how != HTTP_END_OK)
        w->status = 503;
    sw_timer_start(&w->timer, 0);
}

static void request_next(struct watch *w)
{
    static const struct http_exchange_ops ops = { op_start, op_write, op_read, op_end };
    const struct http_exchange_head head = {
        .method = "GET",
        .target = json_string_value(json_array_get(w->paths, w->next)),
        .can_refuse = true,
    };
    struct sw_err err;

    if (http_exchange_new(&w->inner, w->a->watched_routes, &head, &ops, w, &err) < 0)
        http_abort(watch_free(w));
    else if (w->inner != NULL)
        http_exchange_body_end(w->inner);
}

/* ---- rounds ---------------------------------------------------------------------------------- */

static void take_response(struct watch *w)
{
    struct sw_buf *sent = &w->sent[w->next];

    for (size_t i = 0; i < w->body.len; i++) {
        if (w->body.data[i] == '\n') /* in JSON, only between tokens */
            w->body.data[i] = ' ';
    }
    if (strcmp(sw_buf_str(sent), sw_buf_str(&w->body)) != 0)
        sw_buf_printf(&w->line, "%s\"%zu\":%s", w->line.len > 1 ? "," : "", w->next,
                      sw_buf_str(&w->body));
    sw_buf_fini(sent);
    *sent = w->body;
    sw_buf_init(&w->body);
    w->next++;
}

static void send_line(struct watch *w)
{
    w->status = 0;
    sw_buf_puts(&w->line, "}\n");
    if (sw_buf_failed(&w->line))
        http_abort(watch_free(w));
    else if (http_stream_write(w->req, w->line.data, w->line.len) <= HTTP_STREAM_HIGH)
        sw_timer_start(&w->timer, LINE_MS);
}

static void begin_line(struct watch *w)
{
    sw_buf_clear(&w->line);
    sw_buf_putc(&w->line, '{');
    if (w->index == view_index(w->a->view) && sw_mono_ms() - w->start_ms < ROUND_MS)
        return;
    w->index = view_index(w->a->view);
    w->start_ms = sw_mono_ms();
    w->next = w->total_bytes = 0;
}

static void give_up(struct watch *w, const char *reason)
{
    sw_buf_clear(&w->line);
    sw_buf_printf(&w->line, "{\"error\":\"path %zu: %s\"}\n", w->next, reason);
    (void)http_stream_write(w->req, w->line.data, w->line.len);
    http_stream_end(watch_free(w));
}

static void on_timer(void *arg)
{
    struct watch *w = arg;

    if (!w->a->o.is_leader(w->a->o.arg) || w->status == 503 || sw_buf_failed(&w->body)) {
        http_abort(watch_free(w));
        return;
    }
    if (w->status != 0 && (w->status != 200 || w->total_bytes > ROUND_MAX_BYTES)) {
        give_up(w, w->status != 200 ? "the request has failed" : "the responses are too large");
        return;
    }
    if (w->status == 0)
        begin_line(w);
    else
        take_response(w);
    if (w->next < json_array_size(w->paths))
        request_next(w);
    else
        send_line(w);
}

static void on_drain(struct http_request *req, void *arg)
{
    struct watch *w = arg;

    (void)req;
    if (w->inner == NULL && !sw_timer_is_running(&w->timer))
        sw_timer_start(&w->timer, LINE_MS);
}

static void on_gone(struct http_request *req, void *arg)
{
    (void)req;
    http_abort(watch_free(arg));
}

static void on_watch(struct http_request *req, void *arg)
{
    json_auto_t *body = NULL;
    struct api *a = arg;
    struct sw_err err;
    struct watch *w;
    json_t *paths;
    size_t n = 0;

    if (!api_enter(a, req))
        return;
    if (http_body_json(req, false, &body, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    paths = json_object_get(body, "Paths");
    while (n < PATHS_MAX && json_is_string(json_array_get(paths, n)))
        n++;
    if (n == 0 || n < json_array_size(paths)) {
        http_reply_error(req, 400, "Paths must have 1 to %d strings", PATHS_MAX);
        return;
    }
    w = sw_calloc(1, sizeof(*w));
    *w = (struct watch){ .a = a, .req = req, .paths = json_incref(paths) };
    sw_list_push_back(&a->response_watches, &w->link);
    sw_timer_init(&w->timer, a->o.loop, on_timer, w);
    http_set_stall_timeout(req, HTTP_STALL_S);
    http_stream_start(req, 200, "application/json");
    http_on_close(req, on_gone, w);
    http_on_drain(req, on_drain, w);
    sw_timer_start(&w->timer, 0);
}

int response_watch_add_route(struct api *a, struct http_router *router, struct sw_err *err)
{
    static const struct http_route route = { "POST", "/watch", on_watch, HTTP_BODY_WHOLE, 0 };
    static const struct http_router_options options = { .engine = true };
    /* Only reads that end by themselves, and that the audit log leaves out. */
    static const char *const patterns[] = {
        "/services", "/services/{id}", "/tasks", "/nodes", "/nodes/{id}", "/nodes/{node}/verdict"
    };
    int r = 0;

    if (a->watched_routes == NULL) {
        r = http_router_new(&a->watched_routes, &options, err);
        for (size_t i = 0; r == 0 && i < SW_ARRAY_LEN(patterns); i++)
            r = api_add_get_route(a, a->watched_routes, patterns[i], err);
    }
    return r < 0 ? r : http_router_add(router, &route, 1, a, err);
}

void response_watch_stop(struct api *a)
{
    sw_list_each_safe(l, &a->response_watches)
        http_abort(watch_free(sw_list_entry(l, struct watch, link)));
}
