/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/visualizer/download.h"

#include <errno.h>

#include "common/base/alloc.h"

struct download {
    struct sw_list link;
    struct http_request *req;
    struct feed_dump dump;
    struct sw_buf text;
};

/* Return: the request, which the caller finishes. */
static struct http_request *release(struct download *d)
{
    struct http_request *req = d->req;

    sw_list_del(&d->link);
    feed_dump_fini(&d->dump);
    sw_buf_fini(&d->text);
    sw_free(d);
    return req;
}

static void on_client_gone(struct http_request *req, void *arg)
{
    (void)req;
    http_abort(release(arg));
}

static void on_turn(void *arg)
{
    struct downloads *all = arg;
    struct download *d;
    int r;

    if (sw_list_empty(&all->queue))
        return;
    sw_turn_ask(&all->turn);
    d = sw_list_entry(all->queue.next, struct download, link);
    r = feed_dump_more(all->feed, &d->dump, &d->text);
    if (r == 0)
        sw_buf_putc(&d->text, '\n');
    if (r < 0 || sw_buf_failed(&d->text)) {
        http_reply_error(release(d), 503, "%s",
                         r == -ESTALE ? "that state is no longer available" : "out of memory");
    } else if (r == 0) {
        size_t len = d->text.len;
        char *text = sw_buf_steal(&d->text);

        http_reply_owned(release(d), 200, "application/json", text, len);
    }
}

void downloads_init(struct downloads *all, struct uv_loop_s *loop, const struct feed *feed)
{
    all->feed = feed;
    sw_list_init(&all->queue);
    sw_turn_init(&all->turn, loop, on_turn, all);
}

void downloads_fini(struct downloads *all)
{
    sw_list_each_safe(l, &all->queue) http_abort(release(sw_list_entry(l, struct download, link)));
    sw_turn_fini(&all->turn);
}

void downloads_add(struct downloads *all, struct http_request *req, int64_t at_ms)
{
    struct download *d = sw_calloc(1, sizeof(*d));

    d->req = req;
    feed_dump_init(&d->dump, at_ms);
    sw_list_push_back(&all->queue, &d->link);
    http_on_close(req, on_client_gone, d);
    sw_turn_ask(&all->turn);
}
