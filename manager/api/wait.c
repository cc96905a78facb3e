/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/wait.h"

#include <errno.h>
#include <stdio.h>

#include "common/base/alloc.h"
#include "common/base/list.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/timer.h"

/* A new leader refuses requests until its first entry is committed, and tells nobody when that has
 * happened, so waiting requests are retried. The interval grows with their number. */
#define RETRY_MS       10
#define WAITERS_PER_MS 4

struct waiter {
    struct sw_list link;
    struct api_waiting *w;
    struct http_request *req;
    int64_t deadline_ns;
    int status; /* of the answer at the deadline */
    char reason[SW_ERR_MSG_MAX];
};

struct api_waiting {
    struct sw_list waiters; /* oldest first */
    struct sw_timer timer;  /* runs while there are any */
    size_t n;
    unsigned ms; /* from a request's arrival to its deadline */
};

static void drop(struct waiter *x)
{
    sw_list_del(&x->link);
    x->w->n--;
    sw_free(x);
}

static void refuse(struct waiter *x, int status)
{
    struct http_request *req = x->req;
    char reason[sizeof(x->reason)];

    (void)snprintf(reason, sizeof(reason), "%s", x->reason);
    http_on_close(req, NULL, NULL);
    drop(x);
    http_reply_error(req, status, "%s", reason);
}

static void arm(struct api_waiting *w)
{
    const struct waiter *oldest;
    int64_t left;

    if (sw_list_empty(&w->waiters)) {
        sw_timer_stop(&w->timer);
        return;
    }
    if (sw_timer_is_running(&w->timer))
        return; /* steady arrivals must not postpone it */
    oldest = sw_list_entry(w->waiters.next, struct waiter, link);
    left = oldest->deadline_ns - sw_mono_ns();
    sw_timer_start(&w->timer,
                   left > 0 ? SW_MIN((uint64_t)left / 1000000 + 1, RETRY_MS + w->n / WAITERS_PER_MS)
                            : 0);
}

static void on_timer(void *arg)
{
    struct api_waiting *w = arg;

    while (!sw_list_empty(&w->waiters)) {
        struct waiter *x = sw_list_entry(w->waiters.next, struct waiter, link);

        if (x->deadline_ns > sw_mono_ns())
            break;
        refuse(x, x->status);
    }
    api_wait_over(w);
}

static void on_client_gone(struct http_request *req, void *arg)
{
    drop(arg);
    http_abort(req);
}

struct api_waiting *api_waiting_new(struct uv_loop_s *loop, unsigned ms)
{
    struct api_waiting *w = sw_calloc(1, sizeof(*w));

    w->ms = ms;
    sw_list_init(&w->waiters);
    sw_timer_init(&w->timer, loop, on_timer, w);
    return w;
}

void api_waiting_free(struct api_waiting *w)
{
    if (w == NULL)
        return;
    while (!sw_list_empty(&w->waiters))
        refuse(sw_list_entry(w->waiters.next, struct waiter, link), 503);
    sw_timer_fini(&w->timer);
    sw_free(w);
}

/* Before the first with a later deadline, from the end: nearly always the end itself. */
static void insert(struct api_waiting *w, struct waiter *x)
{
    struct sw_list *at = w->waiters.prev;

    while (at != &w->waiters &&
           sw_list_entry(at, struct waiter, link)->deadline_ns > x->deadline_ns)
        at = at->prev;
    sw_list_insert_after(at, &x->link);
    w->n++;
}

void api_wait(struct api_waiting *w, struct http_request *req, const char *reason)
{
    api_wait_status(w, req, 500, reason);
}

void api_wait_status(struct api_waiting *w, struct http_request *req, int status,
                     const char *reason)
{
    int64_t deadline_ns = http_begun_ns(req) + w->ms * INT64_C(1000000);
    struct waiter *x;

    if (w->n >= API_WAIT_MAX || deadline_ns <= sw_mono_ns()) {
        http_reply_error(req, status, "%s", reason);
        return;
    }
    x = sw_malloc(sizeof(*x));
    *x = (struct waiter){ .w = w, .req = req, .deadline_ns = deadline_ns, .status = status };
    (void)snprintf(x->reason, sizeof(x->reason), "%s", reason);
    insert(w, x);
    http_on_close(req, on_client_gone, x);
    arm(w);
}

void api_wait_over(struct api_waiting *w)
{
    struct sw_list now;

    sw_list_init(&now);
    while (!sw_list_empty(&w->waiters))
        sw_list_push_back(&now, sw_list_pop_front(&w->waiters));
    while (!sw_list_empty(&now)) {
        struct waiter *x = sw_list_entry(now.next, struct waiter, link);
        struct http_request *req = x->req;

        http_on_close(req, NULL, NULL);
        drop(x);
        http_again(req);
    }
    arm(w);
}

size_t api_wait_count(const struct api_waiting *w)
{
    return w->n;
}
