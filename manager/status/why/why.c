/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/why/why.h"

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/turn_queue.h"

struct request {
    struct sw_list link;
    struct why *w;
    struct http_request *req;
    struct why_options o;
    int64_t deadline_ns; /* CLOCK_MONOTONIC */
};

struct why {
    struct view *view;
    struct sw_turn turn;
    struct sw_list queue;
    size_t n_queued;
    struct why_report *report; /* being made or being released; or NULL */
    struct request *current;   /* that @report is for; NULL while it is being released */
};

/* The HTTP request has been finished. */
static void request_free(struct request *q)
{
    if (q->w->current == q)
        q->w->current = NULL;
    q->w->n_queued--;
    sw_list_del(&q->link);
    sw_free(q);
}

static void on_client_gone(struct http_request *req, void *arg)
{
    request_free(arg);
    http_abort(req);
}

static void fail(struct request *q, const struct sw_err *err)
{
    struct http_request *req = q->req;

    request_free(q);
    http_reply_err(req, err);
}

static void reply(struct request *q, struct sw_buf *json)
{
    struct http_request *req = q->req;
    size_t len = json->len;

    request_free(q);
    http_set_stall_timeout(req, HTTP_STALL_S);
    http_reply_owned(req, 200, "application/json", sw_buf_steal(json), len);
}

static void advance(struct why *w, struct request *q)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf json = SW_BUF_INIT;
    struct sw_err err;
    int r;

    if (sw_mono_ns() > q->deadline_ns) {
        (void)sw_err_set(&err, SW_E_UNAVAILABLE, "the report was not ready after %d s",
                         WHY_DEADLINE_MS / 1000);
        fail(q, &err);
        return;
    }
    if (w->report == NULL)
        w->report = why_report_new(w->view, &q->o);
    w->current = q;
    r = why_report_step(w->report, sw_now_ns(), &json, &err);
    if (r < 0)
        fail(q, &err);
    else if (r != WHY_MORE)
        reply(q, &json);
}

static void on_turn(void *arg)
{
    struct why *w = arg;

    if (w->report != NULL && w->current == NULL) {
        if (why_report_release_some(w->report))
            why_report_free(sw_steal(w->report));
    } else if (!sw_list_empty(&w->queue)) {
        advance(w, sw_list_entry(w->queue.next, struct request, link));
    }
    if (w->report != NULL || !sw_list_empty(&w->queue))
        sw_turn_ask(&w->turn);
}

void why_serve(struct why *w, struct http_request *req, const struct why_options *o)
{
    struct request *q;

    if (w->n_queued == WHY_QUEUE_MAX) {
        http_reply_error(req, 503, "%d reports are waiting already; try again later",
                         WHY_QUEUE_MAX);
        return;
    }
    q = sw_calloc(1, sizeof(*q));
    q->w = w;
    q->req = req;
    q->o = *o;
    q->deadline_ns = sw_mono_ns() + WHY_DEADLINE_MS * SW_NS_PER_MS;
    sw_list_push_back(&w->queue, &q->link);
    w->n_queued++;
    http_on_close(req, on_client_gone, q);
    sw_turn_ask(&w->turn);
}

void why_refuse_all(struct why *w)
{
    struct sw_err err;

    (void)sw_err_set(&err, SW_E_UNAVAILABLE, "the report was canceled; try again");
    sw_list_each_safe(l, &w->queue) fail(sw_list_entry(l, struct request, link), &err);
}

struct why *why_new(struct uv_loop_s *loop, struct view *view, struct sw_turn_queue *turns)
{
    struct why *w = sw_calloc(1, sizeof(*w));

    sw_turn_init(&w->turn, loop, on_turn, w);
    sw_turn_share(&w->turn, turns);
    w->view = view;
    sw_list_init(&w->queue);
    return w;
}

void why_free(struct why *w)
{
    if (w == NULL)
        return;
    why_refuse_all(w);
    why_report_free(w->report);
    sw_turn_fini(&w->turn);
    sw_free(w);
}
