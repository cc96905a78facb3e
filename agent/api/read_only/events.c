/* SPDX-License-Identifier: Apache-2.0
 * events.c - GET /events of the read-only API.
 *
 * A worker has no cluster events in its own log, and that of a manager is unfiltered. Each client
 * therefore gets a private log, which is fed from the leader's filtered stream. Once the leader has
 * sent its backlog, the ordinary handler serves the client from that log. If the leader's stream
 * breaks, it is resumed at the last index, so a change of leader loses no event.
 *
 * A feed is freed only by its timer, because the client may finish inside any callback. */
#include <inttypes.h>
#include <stdio.h>

#include "agent/api/read_only/read_only.h"
#include "agent/base/event/decoder.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/http/exchange.h"
#include "common/io/timer.h"

#define RESUME_MS 500

struct feed {
    const struct agent_api *a;
    struct http_request *client;   /* NULL once it is finished */
    struct http_request *upstream; /* to the leader; NULL between two attempts */
    bool serving;                  /* api_events_serve() has the client */
    struct event_log *log;
    struct event_decoder decoder;
    struct sw_timer timer;
};

static void feed_free(struct feed *f)
{
    sw_timer_fini(&f->timer);
    event_decoder_fini(&f->decoder);
    event_log_free(f->log);
    sw_free(f);
}

static void on_client_done(void *arg)
{
    struct feed *f = arg;

    f->client = NULL;
    sw_timer_start(&f->timer, 0);
}

static void on_client_gone(struct http_request *req, void *arg)
{
    on_client_done(arg);
    http_abort(req);
}

/* @json is the error for a client whose response has not begun. Any other is cut off. */
static void fail(struct feed *f, int status, const void *json, size_t len)
{
    struct http_request *client = f->client;

    if (client == NULL)
        return;
    if (f->serving) {
        event_log_free(sw_steal(f->log));
        return;
    }
    on_client_done(f);
    http_reply(client, status, "application/json", json, len);
}

static void fail_unavailable(struct feed *f)
{
    static const char json[] = "{\"message\":\"cannot read the leader's events\"}\n";

    fail(f, 503, json, sizeof(json) - 1);
}

/* ---- the leader's response ------------------------------------------------------------------- */

static void op_start(void *transport, const struct http_answer_head *head)
{
    if (head->status != 200)
        fail(transport, head->status, head->body, head->len);
    sw_free(head->body);
}

static size_t op_write(void *transport, const void *data, size_t len)
{
    struct feed *f = transport;
    const struct api_event_source source = { f->a->loop, f->log, on_client_done, f, 0 };

    if (f->client == NULL)
        return 0;
    if (!event_decoder_write(&f->decoder, data, len)) {
        fail_unavailable(f);
    } else if (f->decoder.live && !f->serving) {
        f->serving = true;
        api_events_serve(f->client, &source);
    }
    return 0;
}

static void op_read(void *transport, bool on)
{
    (void)transport;
    (void)on; /* there is no body */
}

static void op_end(void *transport, enum http_end how)
{
    struct feed *f = transport;

    (void)how;
    f->upstream = NULL;
    if (f->client != NULL && f->serving)
        sw_timer_start(&f->timer, RESUME_MS);
    else
        fail_unavailable(f);
}

static void ask_leader(struct feed *f)
{
    static const struct http_exchange_ops ops = { op_start, op_write, op_read, op_end };
    char target[48];
    const struct http_exchange_head head = { .method = "GET", .target = target };
    struct sw_err ignored;

    (void)snprintf(target, sizeof(target), "/events?after=%" PRIu64, f->decoder.seen);
    event_decoder_begin_response(&f->decoder);
    if (http_exchange_new(&f->upstream, f->a->leader_events_router, &head, &ops, f, &ignored) < 0)
        fail_unavailable(f);
}

static void on_timer(void *arg)
{
    struct feed *f = arg;

    if (f->client != NULL) {
        ask_leader(f);
        return;
    }
    if (f->upstream != NULL)
        http_exchange_gone(f->upstream); /* read_only_forward() finishes it inside this call */
    feed_free(f);
}

void read_only_on_events(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    struct feed *f = sw_calloc(1, sizeof(*f));

    sw_timer_init(&f->timer, a->loop, on_timer, f);
    f->log = event_log_new(sw_now_ns);
    f->a = a;
    f->client = req;
    f->decoder.log = f->log;
    event_decoder_begin(&f->decoder);
    http_on_close(req, on_client_gone, f);
    ask_leader(f);
}
