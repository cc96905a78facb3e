/* SPDX-License-Identifier: Apache-2.0
 * events.c - stream the cluster's events (GET /events) to the node agent on this manager's node.
 *
 * Every manager applies the same transactions in the same order, so all managers produce the same
 * events with the same indexes, whichever of them is the leader. The format is described in
 * agent/base/event/swarm.h. There is one line per transaction. The last API_EVENTS_KEPT lines are kept
 * for an agent that reconnects. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/log/log.h"
#include "manager/api/api_priv.h"
#include "manager/api/codec/event_codec.h"

#define API_EVENTS_KEPT  256
#define API_EVENTS_BYTES ((size_t)2 << 20) /* they are replayed in one turn of the loop */

struct line {
    uint64_t index;
    char *text; /* allocated by jansson; release with free() */
};

struct subscriber {
    struct sw_list link;
    struct http_request *req;
};

struct api_events {
    struct view *view;
    struct view_observer observer;
    json_t *now; /* events of the transaction being applied; NULL if none so far */
    struct line lines[API_EVENTS_KEPT];
    size_t n;
    size_t bytes;
    uint64_t gone;  /* index of the newest line that was discarded; 0 if none */
    uint64_t index; /* index of the last transaction */
    struct sw_list subscribers;
};

/* ---- subscribers ----------------------------------------------------------------------------- */

static void disconnect(struct http_request *req, void *arg)
{
    struct subscriber *f = arg;

    http_on_close(req, NULL, NULL);
    sw_list_del(&f->link);
    sw_free(f);
    http_abort(req);
}

static size_t put_line(struct http_request *req, const char *text)
{
    (void)http_stream_write(req, text, strlen(text));
    return http_stream_write(req, "\n", 1);
}

/* A subscriber that does not read is disconnected. It reconnects and asks for what it missed. */
static void write_line(struct subscriber *f, const char *text)
{
    if (put_line(f->req, text) <= 16 * HTTP_STREAM_HIGH)
        return;
    log_warn("event stream closed because the node agent is not reading it");
    disconnect(f->req, f);
}

static const char *lost_line(uint64_t index, char out[64])
{
    (void)snprintf(out, 64, "{\"index\":%" PRIu64 ",\"lost\":true}", index);
    return out;
}

void api_on_events(struct http_request *req, void *arg)
{
    struct api_events *e = ((struct api *)arg)->events;
    struct subscriber *f;
    struct sw_err err;
    char lost[64];
    int64_t after;

    if (http_query_int(req, "after", 0, &after, &err) < 0) {
        http_reply_error(req, 400, "invalid value for \"after\"");
        return;
    }
    f = sw_calloc(1, sizeof(*f));
    f->req = req;
    sw_list_push_back(&e->subscribers, &f->link);
    http_stream_start(req, 200, "application/json");
    http_on_close(req, disconnect, f);
    if (after > 0 && (uint64_t)after < e->gone)
        (void)put_line(req, lost_line(e->gone, lost));
    for (size_t i = 0; i < e->n; i++) {
        if (e->lines[i].index > (uint64_t)after)
            (void)put_line(req, e->lines[i].text);
    }
    (void)put_line(req, "{\"live\":true}");
}

/* ---- recording events ------------------------------------------------------------------------ */

/* Stores and sends one line; @o is owned. */
static void add(struct api_events *e, uint64_t index, json_t *o)
{
    char *text = sw_allocated(json_dumps(o, JSON_COMPACT));

    json_decref(o);
    e->bytes += strlen(text);
    while (e->n == API_EVENTS_KEPT || (e->n > 0 && e->bytes > API_EVENTS_BYTES)) {
        e->bytes -= strlen(e->lines[0].text);
        e->gone = e->lines[0].index;
        free(e->lines[0].text);
        memmove(&e->lines[0], &e->lines[1], --e->n * sizeof(e->lines[0]));
    }
    e->lines[e->n++] = (struct line){ index, text };
    sw_list_each_safe(l, &e->subscribers)
        write_line(sw_list_entry(l, struct subscriber, link), text);
}

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    struct api_events *e = arg;
    json_t *o = event_of(v, c);

    if (o == NULL)
        return;
    if (e->now == NULL)
        e->now = json_array();
    (void)json_array_append_new(e->now, o);
}

static void on_commit(void *arg, const struct view *v)
{
    struct api_events *e = arg;

    e->index = view_index(v);
    if (e->now == NULL)
        return;
    add(e, e->index,
        json_pack("{s:I, s:o}", "index", (json_int_t)e->index, "events", sw_steal(e->now)));
}

/* The view was loaded from a snapshot, either at startup or after this manager fell behind. In the
 * second case the events in between are lost. */
static void on_reset(void *arg, const struct view *v)
{
    struct api_events *e = arg;
    bool missed = e->index != 0 && e->index != view_index(v);

    e->index = view_index(v);
    if (missed)
        add(e, e->index, json_pack("{s:I, s:b}", "index", (json_int_t)e->index, "lost", 1));
}

/* ---- creation and destruction ---------------------------------------------------------------- */

struct api_events *api_events_new(struct view *v)
{
    struct api_events *e = sw_calloc(1, sizeof(*e));

    e->view = v;
    sw_list_init(&e->subscribers);
    e->observer = (struct view_observer){
        .on_change = on_change, .on_commit = on_commit, .on_reset = on_reset, .arg = e
    };
    view_observe(v, &e->observer);
    return e;
}

void api_events_stop(struct api_events *e)
{
    sw_list_each_safe(l, &e->subscribers)
    {
        struct subscriber *f = sw_list_entry(l, struct subscriber, link);

        disconnect(f->req, f);
    }
}

void api_events_free(struct api_events *e)
{
    view_unobserve(&e->observer);
    for (size_t i = 0; i < e->n; i++)
        free(e->lines[i].text);
    json_decref(e->now);
    sw_free(e);
}
