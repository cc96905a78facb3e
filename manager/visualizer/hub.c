/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/visualizer/hub.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/list.h"
#include "common/log/log.h"

enum viewer_state { VIEWER_FRESH, VIEWER_LIVE, VIEWER_SLOW };

struct viewer {
    struct sw_list link;
    struct hub *hub;
    struct http_request *req;
    enum viewer_state state;
    int64_t slow_since_ms;
};

struct hub {
    struct feed *feed;
    void (*wake)(void *arg);
    void *arg;
    struct sw_list viewers;
    size_t n;
};

struct hub *hub_new(struct feed *feed, void (*wake)(void *arg), void *arg)
{
    struct hub *h = sw_calloc(1, sizeof(*h));

    if (h == NULL)
        return NULL;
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

static void send(struct viewer *w, const char *text, size_t len, int64_t mono_ms)
{
    w->state = VIEWER_LIVE;
    if (http_stream_write(w->req, text, len) <= HTTP_STREAM_HIGH)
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
            send(w, text, len, mono_ms);
    }
}

static void all_fresh(struct hub *h)
{
    sw_list_each(l, &h->viewers)
    {
        struct viewer *w = sw_list_entry(l, struct viewer, link);

        if (w->state == VIEWER_LIVE)
            w->state = VIEWER_FRESH;
    }
}

void hub_push(struct hub *h, int64_t mono_ms)
{
    SW_CLEANUP(sw_free_ptr) char *change = NULL;
    SW_CLEANUP(sw_free_ptr) char *state = NULL;

    if (feed_overflowed(h->feed))
        all_fresh(h);
    if (any(h, VIEWER_LIVE)) {
        if (feed_change(h->feed, &change) < 0)
            all_fresh(h);
        else if (change != NULL)
            send_all(h, VIEWER_LIVE, change, mono_ms);
    }
    feed_forget(h->feed);
    if (!any(h, VIEWER_FRESH))
        return;
    state = feed_state(h->feed);
    if (state != NULL)
        send_all(h, VIEWER_FRESH, state, mono_ms);
    else
        log_warn("visualizer state not sent: out of memory"); /* with the next push, then */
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
