/* SPDX-License-Identifier: Apache-2.0
 * GET /events: query parameters, the JSON format, and slow clients. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/api/api.h"
#include "agent/base/event/event.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/http/exchange.h"

static struct {
    uv_loop_t loop;
    struct event_log *log;
    struct agent_api api;
    struct http_request *req; /* NULL once the response has ended */
    enum http_end how;
    int status;
    struct sw_buf got;
    size_t unsent;  /* the backlog that the fake connection reports */
    int64_t now_ns; /* 0: the real time */
} t;

__typeof__(sw_now_ns) __real_sw_now_ns, __wrap_sw_now_ns;
int64_t __wrap_sw_now_ns(void)
{
    return t.now_ns != 0 ? t.now_ns : __real_sw_now_ns();
}

/* ---- the client ------------------------------------------------------------------------------ */

static void on_start(void *transport, const struct http_answer_head *head)
{
    (void)transport;
    t.status = head->status;
    sw_buf_add(&t.got, head->body, head->len);
    sw_free(head->body);
}

static size_t on_write(void *transport, const void *data, size_t len)
{
    (void)transport;
    sw_buf_add(&t.got, data, len);
    return t.unsent;
}

static void on_read(void *transport, bool on)
{
    (void)transport;
    (void)on;
}

static void on_end(void *transport, enum http_end how)
{
    (void)transport;
    t.req = NULL;
    t.how = how;
}

static void ask(const char *query)
{
    static const struct http_exchange_ops ops = { on_start, on_write, on_read, on_end };
    char target[512];
    struct http_exchange_head head = { .method = "GET", .target = target };
    struct http_request *req = NULL;
    struct sw_err err;

    (void)snprintf(target, sizeof(target), "/v1.44/events%s", query);
    sw_buf_clear(&t.got);
    t.status = 0;
    assert_int_equal(http_exchange_new(&req, t.api.router, &head, &ops, NULL, &err), 0);
    t.req = req;
}

/* ---- a node ---------------------------------------------------------------------------------- */

static int setup(void **state)
{
    struct sw_err err;

    (void)state;
    memset(&t, 0, sizeof(t));
    assert_int_equal(uv_loop_init(&t.loop), 0);
    t.log = event_log_new(sw_now_ns);
    t.api =
        (struct agent_api){ .loop = &t.loop, .version = "1", .state_dir = "/", .events = t.log };
    return agent_api_init(&t.api, &err);
}

static int teardown(void **state)
{
    (void)state;
    event_log_free(t.log); /* disconnects the remaining listeners */
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&t.loop), 0);
    agent_api_fini(&t.api);
    sw_buf_fini(&t.got);
    return 0;
}

static void emit(const char *type, const char *action, int64_t time_ns)
{
    const struct event_attribute a[] = { { "image", "web:1" }, { "name", "web" } };

    event_emit(t.log, &(struct event){ .type = type,
                                       .action = action,
                                       .id = "12ab",
                                       .attributes = a,
                                       .n_attributes = SW_ARRAY_LEN(a),
                                       .time_ns = time_ns });
}

/* Checks the actions received since the last call, such as "start die ". */
static void assert_actions(const char *want)
{
    char text[1024] = "";
    const char *p = sw_buf_str(&t.got);

    while ((p = strstr(p, "\"Action\":\"")) != NULL) {
        p += strlen("\"Action\":\"");
        strncat(text, p, strcspn(p, "\""));
        strcat(text, " ");
    }
    assert_string_equal(text, want);
    sw_buf_clear(&t.got);
}

static void event_has_dockers_current_and_legacy_fields(void **state)
{
    (void)state;
    emit("container", "start", 1500000001500000002);
    emit("image", "tag", 1500000001500000003);
    emit("network", "connect", 1500000001500000004);
    ask("?since=1500000001&until=1500000002");
    assert_null(t.req);
    assert_int_equal(t.how, HTTP_END_OK);
    assert_int_equal(t.status, 200);
    assert_string_equal(
        sw_buf_str(&t.got),
        "{\"status\":\"start\",\"id\":\"12ab\",\"from\":\"web:1\",\"Type\":\"container\","
        "\"Action\":"
        "\"start\",\"Actor\":{\"ID\":\"12ab\",\"Attributes\":{\"image\":\"web:1\",\"name\":\"web\"}"
        "},\"scope\":\"local\",\"time\":1500000001,\"timeNano\":1500000001500000002}\r\n"
        "{\"status\":\"tag\",\"id\":\"12ab\",\"Type\":\"image\",\"Action\":\"tag\",\"Actor\":{"
        "\"ID\":\"12ab\",\"Attributes\":{\"image\":\"web:1\",\"name\":\"web\"}},\"scope\":"
        "\"local\","
        "\"time\":1500000001,\"timeNano\":1500000001500000003}\r\n"
        "{\"Type\":\"network\",\"Action\":\"connect\",\"Actor\":{\"ID\":\"12ab\",\"Attributes\":{"
        "\"image\":\"web:1\",\"name\":\"web\"}},\"scope\":\"local\",\"time\":1500000001,"
        "\"timeNano\":1500000001500000004}\r\n");
}

static void image_create_is_hidden_before_api_1_46(void **state)
{
    (void)state;
    emit("image", "create", 1500000001500000002);
    emit("image", "tag", 1500000001500000003);
    ask("?since=1500000001&until=1500000002");
    assert_actions("tag ");
}

static void times_are_seconds_fractions_or_dates(void **state)
{
    static const struct {
        const char *query, *want;
    } cases[] = {
        { "?since=1500000001&until=1500000009", "a b c " },
        { "?since=1500000002&until=1500000009", "b c " },
        { "?since=1500000002.000000001&until=1500000009", "c " },
        { "?since=1500000001.5&until=1500000002.0", "b " },
        { "?since=2017-07-14T02:40:02Z&until=2017-07-14T04:40:02%2B02:00", "b " },
        { "?until=1500000001", "a " },
        { "?since=&until=1500000001.999999999", "a " },
    };

    (void)state;
    emit("x", "a", 1500000001000000000);
    emit("x", "b", 1500000002000000000);
    emit("x", "c", 1500000002000000001);
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        ask(cases[i].query);
        assert_null(t.req);
        assert_actions(cases[i].want);
    }
    ask("?since=0");
    assert_actions("a b c ");
    http_exchange_gone(t.req);
}

static void invalid_times_and_filters_are_refused(void **state)
{
    static const struct {
        const char *query, *text;
    } cases[] = {
        { "?since=yesterday", "invalid value for \\\"since\\\": yesterday" },
        { "?until=-5", "invalid value for \\\"until\\\": -5" },
        { "?until=1.x", "invalid value for \\\"until\\\": 1.x" },
        { "?since=99999999999999999999", "invalid value for \\\"since\\\"" },
        { "?since=20&until=10", "`since` time (20) cannot be after `until` time (10)" },
        { "?filters=x", "invalid" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        ask(cases[i].query);
        assert_null(t.req);
        assert_int_equal(t.status, 400);
        if (strstr(sw_buf_str(&t.got), cases[i].text) == NULL)
            fail_msg("%s: %s", cases[i].query, sw_buf_str(&t.got));
    }
    assert_int_equal(event_readers(t.log), 0);
}

static void response_starts_at_once_and_ends_at_until(void **state)
{
    char query[64];

    (void)state;
    t.now_ns = sw_now_ns(); /* "until" must not pass before the event */
    (void)snprintf(query, sizeof(query), "?until=%.3f", (double)sw_now_ns() / 1e9 + 0.2);
    ask(query);
    assert_int_equal(t.status, 200);
    assert_non_null(t.req);
    emit("x", "a", 0);
    assert_actions("a ");
    (void)uv_run(&t.loop, UV_RUN_DEFAULT); /* the timer is the only active handle */
    assert_null(t.req);
    assert_int_equal(t.how, HTTP_END_OK);
    assert_int_equal(event_readers(t.log), 0);
}

static void filters_apply_to_stored_and_new_events(void **state)
{
    (void)state;
    emit("container", "start", 0);
    emit("image", "tag", 0);
    ask("?since=1&filters=%7B%22type%22%3A%5B%22image%22%5D%7D");
    assert_actions("tag ");
    emit("container", "die", 0);
    emit("image", "untag", 0);
    assert_actions("untag ");
    http_exchange_gone(t.req);
    assert_int_equal(event_readers(t.log), 0);
}

static void client_that_does_not_read_is_disconnected(void **state)
{
    (void)state;
    ask("");
    t.unsent = HTTP_STREAM_HIGH + 1;
    emit("x", "a", 0);
    assert_actions("a ");
    emit("x", "b", 0);
    assert_actions(""); /* queued */
    t.unsent = 0;
    http_exchange_drained(t.req);
    assert_actions("b ");
    t.unsent = HTTP_STREAM_HIGH + 1;
    for (int i = 0; i < 1 + 1024; i++)
        emit("x", "c", 0);
    assert_non_null(t.req);
    emit("x", "c", 0);
    assert_null(t.req);
    assert_int_not_equal(t.how, HTTP_END_OK);
}

/* This holds even if `until` passes before a slow client has read them. */
static void all_events_before_until_are_sent(void **state)
{
    (void)state;
    emit("x", "a", 1500000001000000000);
    emit("x", "b", 1500000001000000001);
    t.unsent = HTTP_STREAM_HIGH + 1;
    ask("?until=1500000002");
    assert_actions("a ");
    assert_non_null(t.req);
    t.unsent = 0;
    http_exchange_drained(t.req);
    assert_actions("b ");
    assert_null(t.req);
    assert_int_equal(t.how, HTTP_END_OK);
}

#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(event_has_dockers_current_and_legacy_fields), T(image_create_is_hidden_before_api_1_46),
        T(times_are_seconds_fractions_or_dates),        T(invalid_times_and_filters_are_refused),
        T(response_starts_at_once_and_ends_at_until),   T(filters_apply_to_stored_and_new_events),
        T(client_that_does_not_read_is_disconnected),   T(all_events_before_until_are_sent),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
