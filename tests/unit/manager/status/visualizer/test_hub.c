/* SPDX-License-Identifier: Apache-2.0
 * Viewers of every speed, without sockets: the transport says how many bytes wait. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/http/exchange.h"
#include "manager/status/visualizer/hub.h"
#include "tests/sim/model.h"

struct viewer { /* what a transport saw */
    int status;
    struct sw_buf got;
    size_t waiting; /* answered to each write */
    int ends;
};

struct fixture {
    struct model m;
    struct feed *feed;
    struct hub *hub;
    struct http_router *router;
    struct viewer v[HUB_VIEWERS_MAX + 1];
    struct http_request *req[HUB_VIEWERS_MAX + 1];
    int woken;
};

static void on_start(void *transport, const struct http_answer_head *head)
{
    ((struct viewer *)transport)->status = head->status;
    sw_free(head->body);
}

static size_t on_write(void *transport, const void *data, size_t len)
{
    struct viewer *v = transport;

    sw_buf_add(&v->got, data, len);
    return v->waiting;
}

static void on_read(void *transport, bool on)
{
    (void)transport;
    (void)on;
}

static void on_end(void *transport, enum http_end how)
{
    (void)how;
    ((struct viewer *)transport)->ends++;
}

static const struct http_exchange_ops ops = { on_start, on_write, on_read, on_end };

static void join(struct http_request *req, void *arg)
{
    hub_join(((struct fixture *)arg)->hub, req);
}

static const struct http_route routes[] = { { "GET", "/events", join, HTTP_BODY_STREAM, 0 } };

static int64_t clock_ms(void)
{
    return 1;
}

static void wake(void *arg)
{
    ((struct fixture *)arg)->woken++;
}

static int setup(void **state)
{
    static struct fixture f;
    struct feed_options o = { .now_ms = clock_ms, .changed = wake, .arg = &f };
    struct http_router_options r = { .engine = false };
    struct sw_err err;

    memset(&f, 0, sizeof(f));
    model_init(&f.m, 1);
    o.view = f.m.view;
    f.feed = feed_new(&o);
    f.hub = hub_new(f.feed, wake, &f);
    assert_int_equal(http_router_new(&f.router, &r, &err), 0);
    assert_int_equal(http_router_add(f.router, routes, SW_ARRAY_LEN(routes), &f, &err), 0);
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    hub_free(f->hub);
    feed_free(f->feed);
    http_router_free(f->router);
    model_fini(&f->m);
    for (size_t i = 0; i < SW_ARRAY_LEN(f->v); i++) {
        assert_true(f->v[i].ends <= 1);
        sw_buf_fini(&f->v[i].got);
    }
    return 0;
}

static void open_viewer(struct fixture *f, size_t i)
{
    struct http_exchange_head head = { .method = "GET", .target = "/events" };
    struct sw_err err;

    assert_int_equal(http_exchange_new(&f->req[i], f->router, &head, &ops, &f->v[i], &err), 0);
}

static unsigned events(const struct viewer *v, const char *name)
{
    const char *p = sw_buf_str(&v->got);
    unsigned n = 0;

    while ((p = strstr(p, name)) != NULL) {
        p += strlen(name);
        n++;
    }
    return n;
}

static unsigned states(const struct viewer *v)
{
    return events(v, "event: state\n");
}

static unsigned changes(const struct viewer *v)
{
    return events(v, "event: change\n");
}

static void something_changes(struct fixture *f)
{
    static char name[16] = "web0";

    name[3]++;
    model_create(&f->m, VIEW_SERVICE, build_service(name, 0));
}

static void first_everything_then_changes(void **state)
{
    struct fixture *f = *state;

    open_viewer(f, 0);
    assert_int_equal(f->v[0].status, 200);
    assert_int_equal(f->woken, 1);
    hub_push(f->hub, 0);
    assert_int_equal(states(&f->v[0]), 1);
    something_changes(f);
    hub_push(f->hub, 100);
    hub_push(f->hub, 200); /* nothing new */
    assert_int_equal(states(&f->v[0]), 1);
    assert_int_equal(changes(&f->v[0]), 1);
    open_viewer(f, 1); /* a second one, later */
    something_changes(f);
    hub_push(f->hub, 300);
    assert_int_equal(states(&f->v[1]), 1);
    assert_int_equal(changes(&f->v[1]), 0);
    assert_int_equal(changes(&f->v[0]), 2);
}

static void a_slow_reader_gets_nothing_until_it_has_read(void **state)
{
    struct fixture *f = *state;

    open_viewer(f, 0);
    open_viewer(f, 1);
    f->v[0].waiting = HTTP_STREAM_HIGH + 1;
    hub_push(f->hub, 0);
    for (int i = 0; i < 20; i++) {
        something_changes(f);
        hub_push(f->hub, 100 * i);
        hub_beat(f->hub, 100 * i);
    }
    assert_int_equal(states(&f->v[0]), 1);
    assert_int_equal(changes(&f->v[0]), 0);
    assert_int_equal(events(&f->v[0], "event: beat\n"), 0);
    assert_int_equal(changes(&f->v[1]), 20); /* others do not suffer */
    f->woken = 0;
    f->v[0].waiting = 0;
    http_exchange_drained(f->req[0]);
    assert_int_equal(f->woken, 1);
    hub_push(f->hub, 3000);
    assert_int_equal(states(&f->v[0]), 2);
    assert_int_equal(states(&f->v[1]), 1);
}

static void one_that_stays_slow_is_dropped(void **state)
{
    struct fixture *f = *state;

    open_viewer(f, 0);
    f->v[0].waiting = HTTP_STREAM_HIGH + 1;
    hub_push(f->hub, 1000);
    hub_beat(f->hub, 1000 + 29999);
    assert_int_equal(f->v[0].ends, 0);
    hub_beat(f->hub, 1000 + 30000);
    assert_int_equal(f->v[0].ends, 1);
    assert_int_equal(hub_count(f->hub), 0);
}

static void viewers_are_limited(void **state)
{
    struct fixture *f = *state;

    for (size_t i = 0; i <= HUB_VIEWERS_MAX; i++)
        open_viewer(f, i);
    assert_int_equal(f->v[HUB_VIEWERS_MAX - 1].status, 200);
    assert_int_equal(f->v[HUB_VIEWERS_MAX].status, 503);
    assert_int_equal(hub_count(f->hub), HUB_VIEWERS_MAX);
    http_exchange_gone(f->req[3]);
    assert_int_equal(f->v[3].ends, 1);
    assert_int_equal(hub_count(f->hub), HUB_VIEWERS_MAX - 1);
}

static void a_beat_shows_life(void **state)
{
    struct fixture *f = *state;

    open_viewer(f, 0);
    hub_push(f->hub, 0);
    hub_beat(f->hub, 10000);
    assert_int_equal(events(&f->v[0], "event: beat\n"), 1);
}

static void too_many_changes_become_one_state(void **state)
{
    struct fixture *f = *state;

    open_viewer(f, 0);
    hub_push(f->hub, 0);
    view_told_reset(f->m.view);
    hub_push(f->hub, 100);
    assert_int_equal(states(&f->v[0]), 2);
    assert_int_equal(changes(&f->v[0]), 0);
}

static void large_state_is_sent_once_in_slices_and_changes_follow_it(void **state)
{
    struct fixture *f = *state;
    unsigned slices = 0;
    bool more = true;

    model_create(&f->m, VIEW_SERVICE, build_service("big", FEED_TASKS_MAX));
    model_run(&f->m);
    open_viewer(f, 0);
    f->v[0].waiting = HTTP_STREAM_HIGH + 1; /* it has not read the state when that ends */
    while (more) {
        size_t before = f->v[0].got.len;

        more = hub_push(f->hub, 0);
        assert_true(f->v[0].got.len - before < 2 * FEED_SLICE_BYTES);
        if (++slices == 2)
            something_changes(f);
        assert_true(slices < 100);
    }
    assert_true(slices > 4);
    assert_int_equal(changes(&f->v[0]), 0);
    http_exchange_drained(f->req[0]);
    assert_false(hub_push(f->hub, 100));
    assert_int_equal(states(&f->v[0]), 1);
    assert_int_equal(events(&f->v[0], "\"hidden\":0}\n\nevent: change\n"), 1);
}

int main(void)
{
#define CASE(x) cmocka_unit_test_setup_teardown(x, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(first_everything_then_changes),
        CASE(a_slow_reader_gets_nothing_until_it_has_read),
        CASE(one_that_stays_slow_is_dropped),
        CASE(viewers_are_limited),
        CASE(large_state_is_sent_once_in_slices_and_changes_follow_it),
        CASE(a_beat_shows_life),
        CASE(too_many_changes_become_one_state),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
