/* SPDX-License-Identifier: Apache-2.0
 * Tests that cluster events from a fake manager arrive completely and exactly once, across
 * disconnects and restarts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/base/event/swarm.h"
#include "common/base/macro.h"
#include "common/http/server.h"

static struct {
    uv_loop_t loop;
    char path[64];
    struct http_router *router;
    struct http_server *server;
    struct event_log *log;
    struct event_swarm *swarm;
    struct event_reader *reader;
    struct http_request *req; /* the agent's open request, or NULL */
    char after[24];           /* the "after" parameter of its last request */
    char got[256];
    bool ended;
    struct sw_err err;
} t;

static void on_gone(struct http_request *req, void *arg)
{
    (void)arg;
    t.req = NULL;
    http_abort(req);
}

static void on_events(struct http_request *req, void *arg)
{
    (void)arg;
    t.req = req;
    (void)snprintf(t.after, sizeof(t.after), "%s", http_query(req, "after"));
    http_stream_start(req, 200, "application/json");
    http_on_close(req, on_gone, NULL);
}

static void say(const char *text)
{
    (void)http_stream_write(t.req, text, strlen(text));
}

/* Fails the test when a wait exceeds 10 s. */
static void on_late(uv_timer_t *timer)
{
    (void)timer;
    fail_msg("timed out; received: %s", t.got);
}

static void run_until(bool (*done)(const void *arg), const void *arg)
{
    uv_timer_t late;

    (void)uv_timer_init(&t.loop, &late);
    (void)uv_timer_start(&late, on_late, 10000, 0);
    while (!done(arg))
        (void)uv_run(&t.loop, UV_RUN_ONCE);
    uv_close((uv_handle_t *)&late, NULL);
    (void)uv_run(&t.loop, UV_RUN_NOWAIT);
}

static bool is_asked(const void *after)
{
    return t.req != NULL && strcmp(t.after, after) == 0;
}

static bool is_received(const void *want)
{
    return strcmp(t.got, want) == 0;
}

static bool is_ended(const void *arg)
{
    (void)arg;
    return t.ended;
}

static void wait_received(const char *want)
{
    run_until(is_received, want);
    t.got[0] = '\0';
}

static int64_t now(void)
{
    return 1000;
}

static bool take(const struct event *e, void *arg)
{
    size_t n = strlen(t.got);

    (void)arg;
    assert_string_equal(e->scope, "swarm");
    (void)snprintf(t.got + n, sizeof(t.got) - n, "%s %s %s %s %lld, ", e->type, e->action, e->id,
                   event_value(e, "name"), (long long)e->time_ns);
    return true;
}

static void on_ended(void *arg)
{
    (void)arg;
    t.ended = true;
}

static void join(void)
{
    struct event_reader_options o = { .take = take, .ended = on_ended };

    t.ended = false;
    t.reader = event_reader_new(t.log, &o);
    event_reader_go_on(t.reader);
}

static int setup(void **state)
{
    static const struct http_route routes[] = { { "GET", "/events", on_events, HTTP_BODY_WHOLE,
                                                  0 } };
    struct http_router_options o = { 0 };

    (void)state;
    memset(&t, 0, sizeof(t));
    (void)snprintf(t.path, sizeof(t.path), "/tmp/swarm-test-events-%d.sock", (int)getpid());
    assert_int_equal(uv_loop_init(&t.loop), 0);
    assert_int_equal(http_router_new(&t.router, &o, &t.err), 0);
    assert_int_equal(http_router_add(t.router, routes, SW_ARRAY_LEN(routes), NULL, &t.err), 0);
    assert_int_equal(http_server_new(&t.server, &t.loop, t.router, NULL, &t.err), 0);
    assert_int_equal(http_server_listen_unix(t.server, t.path, 0600, (gid_t)-1, &t.err), 0);
    t.log = event_log_new(now);
    t.swarm = event_swarm_new(&t.loop, t.log, t.path);
    event_swarm_begin(t.swarm);
    join();
    run_until(is_asked, "0");
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    event_swarm_free(t.swarm);
    event_log_free(t.log);
    http_server_close(t.server, NULL, NULL);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&t.loop), 0);
    http_router_free(t.router);
    (void)unlink(t.path);
    return 0;
}

#define EVENT(index, id, time)                                                                     \
    "{\"index\":" #index ",\"events\":[{\"type\":\"service\",\"action\":\"create\",\"id\":\"" #id  \
    "\",\"time\":" #time ",\"attributes\":{\"name\":\"web\"}}]}\n"

static void events_arrive_once_across_manager_restarts(void **state)
{
    (void)state;
    say(EVENT(3, old, 999));
    say(EVENT(4, begun, 1001) "{\"live\":true}\n"); /* after the reader started */
    wait_received("service create begun web 1001, ");
    say("{\"index\":7,\"events\":[{\"type\":\"node\",\"action\":\"upda");
    say("te\",\"id\":\"n\",\"time\":900,\"attributes\":{\"name\":\"n1\"}}]}\n");
    /* a live event is delivered even if its node's clock is behind */
    wait_received("node update n n1 900, ");
    http_abort(t.req);
    t.req = NULL;
    run_until(is_asked, "7");
    say(EVENT(6, again, 1002) EVENT(7, again, 1002)); /* the manager replays its log */
    say(EVENT(8, next, 1003) "{\"live\":true}\n");
    wait_received("service create next web 1003, ");
}

static void gap_in_the_stream_ends_the_readers(void **state)
{
    (void)state;
    /* a loss before the first event is harmless */
    say("{\"index\":3,\"lost\":true}\n" EVENT(4, a, 1001));
    wait_received("service create a web 1001, ");
    assert_false(t.ended);
    say("{\"index\":9,\"lost\":true}\n");
    run_until(is_ended, NULL);
}

static void index_is_reset_for_another_swarm(void **state)
{
    (void)state;
    say("{\"live\":true}\n" EVENT(90, a, 1001));
    wait_received("service create a web 1001, ");
    event_swarm_end(t.swarm);
    t.after[0] = '\0';
    event_swarm_begin(t.swarm);
    run_until(is_asked, "0");
    say("{\"live\":true}\n" EVENT(2, b, 1002));
    wait_received("service create b web 1002, ");
}

/* A manager that has just started reports "live" before it has replayed its log. */
static void replayed_old_events_are_not_delivered_as_live(void **state)
{
    (void)state;
    say("{\"live\":true}\n" EVENT(3, old, -70000000000) EVENT(4, new, 990));
    wait_received("service create new web 990, ");
}

/* The node was demoted to a worker and then promoted again. */
static void events_are_not_repeated_after_a_second_promotion(void **state)
{
    (void)state;
    say("{\"live\":true}\n" EVENT(3, a, 1001));
    wait_received("service create a web 1001, ");
    event_swarm_end(t.swarm);
    t.after[0] = '\0';
    event_swarm_begin(t.swarm);
    run_until(is_asked, "0");
    say("{\"live\":true}\n" EVENT(3, a, 1001) EVENT(4, b, 1002));
    wait_received("service create b web 1002, ");
}

#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(events_arrive_once_across_manager_restarts),
        T(gap_in_the_stream_ends_the_readers),
        T(index_is_reset_for_another_swarm),
        T(replayed_old_events_are_not_delivered_as_live),
        T(events_are_not_repeated_after_a_second_promotion),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
