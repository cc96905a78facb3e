/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/visualizer/hub.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/list.h"
#include "common/log/log.h"

enum viewer_state { VIEWER_FRESH, VIEWER_LOADING, VIEWER_LIVE, VIEWER_SLOW };

struct viewer {
    struct sw_list link;
    struct hub *hub;
    struct http_request *req;
    enum viewer_state state;
    size_t limit; /* queued bytes above which it is slow */
    int64_t slow_since_ms;
};

struct hub {
    struct feed *feed;
    void (*wake)(void *arg);
    void *arg;
    struct sw_list viewers;
    size_t n;
    struct feed_dump dump;
    size_t dumped; /* bytes of the state that is being sent; 0 if there is none */
};

struct hub *hub_new(struct feed *feed, void (*wake)(void *arg), void *arg)
{
    struct hub *h = sw_calloc(1, sizeof(*h));

    h->feed = feed;
    h->wake = wake;
    h->arg = arg;
    sw_list_init(&h->viewers);
    return h;
}

/* Every ending comes through here. */
static void viewer_end(struct viewer *w)
{
    struct http_request *req = w->req;

    sw_list_del(&w->link);
    w->hub->n--;
    sw_free(w);
    http_abort(req);
}

void hub_clear(struct hub *h)
{
    sw_list_each_safe(l, &h->viewers) viewer_end(sw_list_entry(l, struct viewer, link));
    feed_dump_fini(&h->dump);
    h->dumped = 0;
}

void hub_free(struct hub *h)
{
    if (h == NULL)
        return;
    hub_clear(h);
    sw_free(h);
}

size_t hub_count(const struct hub *h)
{
    return h->n;
}

static void on_gone(struct http_request *req, void *arg)
{
    (void)req;
    viewer_end(arg);
}

static void on_drain(struct http_request *req, void *arg)
{
    struct viewer *w = arg;

    (void)req;
    if (w->state != VIEWER_SLOW)
        return;
    w->state = VIEWER_FRESH;
    w->hub->wake(w->hub->arg);
}

void hub_join(struct hub *h, struct http_request *req)
{
    struct viewer *w = h->n < HUB_VIEWERS_MAX ? sw_calloc(1, sizeof(*w)) : NULL;

    if (w == NULL) {
        static const char text[] = "too many viewers, try again later\n";

        http_set_header(req, "Retry-After", "10");
        http_reply(req, 503, "text/plain; charset=utf-8", text, sizeof(text) - 1);
        return;
    }
    w->hub = h;
    w->req = req;
    w->state = VIEWER_FRESH;
    sw_list_push_back(&h->viewers, &w->link);
    h->n++;
    http_stream_start(req, 200, "text/event-stream");
    http_on_close(req, on_gone, w);
    http_on_drain(req, on_drain, w);
    h->wake(h->arg);
}

static void send_event(struct viewer *w, const char *text, size_t len, int64_t mono_ms)
{
    w->state = VIEWER_LIVE;
    if (http_stream_write(w->req, text, len) <= w->limit)
        return;
    w->state = VIEWER_SLOW;
    w->slow_since_ms = mono_ms;
}

static bool any(const struct hub *h, enum viewer_state state)
{
    sw_list_each(l, &h->viewers)
    {
        if (sw_list_entry(l, struct viewer, link)->state == state)
            return true;
    }
    return false;
}

static void send_all(struct hub *h, enum viewer_state to, const char *text, int64_t mono_ms)
{
    size_t len = strlen(text);

    sw_list_each_safe(l, &h->viewers)
    {
        struct viewer *w = sw_list_entry(l, struct viewer, link);

        if (w->state == to)
            send_event(w, text, len, mono_ms);
    }
}

static void move_all(struct hub *h, enum viewer_state from, enum viewer_state to)
{
    sw_list_each(l, &h->viewers)
    {
        struct viewer *w = sw_list_entry(l, struct viewer, link);

        if (w->state == from)
            w->state = to;
    }
}

/* Return: true if there is more. Viewers of a state that fails are disconnected and try again. */
static bool send_state_slice(struct hub *h, int64_t mono_ms)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    int r;

    if (h->dumped == 0) {
        feed_dump_init(&h->dump, FEED_PRESENT);
        sw_buf_puts(&text, "event: state\ndata: ");
    }
    r = feed_dump_more(h->feed, &h->dump, &text);
    if (r == 0)
        sw_buf_puts(&text, "\n\n");
    h->dumped += text.len;
    sw_list_each_safe(l, &h->viewers)
    {
        struct viewer *w = sw_list_entry(l, struct viewer, link);

        if (w->state != VIEWER_LOADING)
            continue;
        w->limit = HTTP_STREAM_HIGH + (h->dumped > HTTP_STREAM_HIGH ? h->dumped : 0);
        if (r < 0 || sw_buf_failed(&text))
            viewer_end(w);
        else if (r == 0)
            send_event(w, sw_buf_str(&text), text.len, mono_ms);
        else
            (void)http_stream_write(w->req, text.data, text.len);
    }
    if (any(h, VIEWER_LOADING))
        return true;
    feed_dump_fini(&h->dump);
    h->dumped = 0;
    return false;
}

bool hub_push(struct hub *h, int64_t mono_ms)
{
    SW_CLEANUP(sw_free_ptr) char *change = NULL;

    if (h->dumped > 0)
        return send_state_slice(h, mono_ms);
    if (feed_overflowed(h->feed))
        move_all(h, VIEWER_LIVE, VIEWER_FRESH);
    if (any(h, VIEWER_LIVE)) {
        if (feed_change(h->feed, &change) < 0)
            move_all(h, VIEWER_LIVE, VIEWER_FRESH);
        else if (change != NULL)
            send_all(h, VIEWER_LIVE, change, mono_ms);
    }
    feed_forget(h->feed);
    if (!any(h, VIEWER_FRESH))
        return false;
    move_all(h, VIEWER_FRESH, VIEWER_LOADING);
    return send_state_slice(h, mono_ms);
}

void hub_beat(struct hub *h, int64_t mono_ms)
{
    SW_CLEANUP(sw_free_ptr) char *text = feed_beat(h->feed);

    if (text != NULL)
        send_all(h, VIEWER_LIVE, text, mono_ms);
    sw_list_each_safe(l, &h->viewers)
    {
        struct viewer *w = sw_list_entry(l, struct viewer, link);

        if (w->state == VIEWER_SLOW && mono_ms - w->slow_since_ms >= HUB_SLOW_MS) {
            log_info("visualizer drops a viewer that does not read");
            viewer_end(w);
        }
    }
}
