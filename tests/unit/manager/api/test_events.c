/* SPDX-License-Identifier: Apache-2.0
 * The event stream from a manager to its node agent: which changes are events, and that none is
 * lost or repeated. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <jansson.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "manager/api/api.h"
#include "manager/api/api_priv.h"
#include "proto/pb.h"
#include "tests/unit/manager/api/answer.h"
#include "tests/unit/manager/api/control/fake.h"

static struct {
    uv_loop_t loop;
    struct http_router *router;
    struct api *api;
} t;

static bool yes(void *arg)
{
    (void)arg;
    return true;
}

static int setup(void **state)
{
    struct http_router_options ro = { .engine = true };
    struct api_options o = {
        .loop = &t.loop, .control = &f.c, .is_leader = yes, .has_leader = yes
    };
    struct sw_err err;

    (void)fake_setup(state);
    assert_int_equal(uv_loop_init(&t.loop), 0);
    assert_int_equal(http_router_new(&t.router, &ro, &err), 0);
    t.api = api_new(&o);
    assert_int_equal(api_add_routes(t.api, t.router, &err), 0);
    return 0;
}

static int teardown(void **state)
{
    api_free(t.api); /* disconnects the subscribers */
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&t.loop), 0);
    http_router_free(t.router);
    return fake_teardown(state);
}

static void follow(struct answer *a, uint64_t after)
{
    char target[48];

    (void)snprintf(target, sizeof(target), "/events?after=%llu", (unsigned long long)after);
    answer_ask(a, t.router, "GET", target, NULL);
    assert_non_null(a->req);
}

/* Checks the events received since the last call, written as "service create web; node update n1
 * state.new=down ...; live; ". The tests' answers are static because subscribers stay connected
 * until the teardown. */
static void assert_events(struct answer *a, const char *want)
{
    struct sw_buf text = SW_BUF_INIT;
    const char *line = sw_buf_str(&a->body);

    while (*line != '\0') {
        size_t len = strcspn(line, "\n");
        json_t *o = json_loadb(line, len, 0, NULL);
        const json_t *e;
        size_t i;

        assert_non_null(o);
        if (json_is_true(json_object_get(o, "live")))
            sw_buf_puts(&text, "live; ");
        if (json_is_true(json_object_get(o, "lost")))
            sw_buf_puts(&text, "lost; ");
        json_array_foreach(json_object_get(o, "events"), i, e)
        {
            const json_t *attributes = json_object_get(e, "attributes");
            const char *name;
            json_t *value;

            assert_int_equal(json_integer_value(json_object_get(e, "time")), view_time(f.m.view));
            assert_int_equal(strlen(json_string_value(json_object_get(e, "id"))), SW_ID_CHARS);
            sw_buf_printf(&text, "%s %s %s", json_string_value(json_object_get(e, "type")),
                          json_string_value(json_object_get(e, "action")),
                          json_string_value(json_object_get(attributes, "name")));
            json_object_foreach((json_t *)(uintptr_t)attributes, name, value)
            {
                if (strcmp(name, "name") != 0)
                    sw_buf_printf(&text, " %s=%s", name, json_string_value(value));
            }
            sw_buf_puts(&text, "; ");
        }
        json_decref(o);
        line += len + 1;
    }
    assert_string_equal(sw_buf_str(&text), want);
    sw_buf_fini(&text);
    sw_buf_clear(&a->body);
}

static void service_events_name_what_changed(void **state)
{
    Swarm__V1__Service *s;
    static struct answer a;
    uint64_t web;

    (void)state;
    follow(&a, view_index(f.m.view));
    assert_events(&a, "live; ");
    s = build_service("web", 2);
    build_image(s, "web:1");
    web = model_create(&f.m, VIEW_SERVICE, s);
    assert_events(&a, "service create web; ");
    model_scale(&f.m, web, 3);
    assert_events(&a, "service update web replicas.old=2 replicas.new=3; ");
    s = model_edit(&f.m, web);
    build_image(s, "web:2");
    assert_int_equal(pb_set_string(&s->spec->task->container->image_digest, "sha256:1"), 0);
    model_update(&f.m, s);
    assert_events(&a, "service update web image.old=web:1 image.new=web:2@sha256:1; ");
    touch(web);
    assert_events(&a, ""); /* an internal change is not an event */
    model_delete(&f.m, web);
    assert_events(&a, "service remove web; ");
    sw_buf_fini(&a.body);
}

static void nodes_produce_events_and_tasks_do_not(void **state)
{
    static struct answer a;
    uint64_t n1;

    (void)state;
    follow(&a, 0);
    sw_buf_clear(&a.body);
    n1 = model_node(&f.m, "n1", 1000000000ll, 1ll << 30);
    sw_buf_clear(&a.body);
    model_node_state(&f.m, n1, NODE_STATE(DOWN));
    assert_events(&a, "node update n1 state.old=ready state.new=down; ");
    model_node_state(&f.m, n1, NODE_STATE(READY));
    sw_buf_clear(&a.body);
    model_node_availability(&f.m, n1, SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN);
    assert_events(&a, "node update n1 availability.old=active availability.new=drain; ");
    model_node_label(&f.m, n1, "a", "b");
    assert_events(&a, "node update n1; ");
    model_node_availability(&f.m, n1, SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE);
    (void)model_create(&f.m, VIEW_SERVICE, build_service("web", 2));
    sw_buf_clear(&a.body);
    model_run(&f.m);
    assert_true(view_count(f.m.view, VIEW_TASK) == 2);
    assert_events(&a, "");
    sw_buf_fini(&a.body);
}

static void reconnecting_subscriber_gets_each_missed_event_once(void **state)
{
    static struct answer a, b;
    uint64_t seen;

    (void)state;
    (void)model_create(&f.m, VIEW_SERVICE, build_service("a", 1));
    seen = view_index(f.m.view);
    (void)model_create(&f.m, VIEW_SERVICE, build_service("b", 1));
    follow(&a, seen);
    assert_events(&a, "service create b; live; ");
    http_exchange_gone(a.req); /* the client disconnects */
    (void)model_create(&f.m, VIEW_SERVICE, build_service("c", 1));
    follow(&b, view_index(f.m.view) - 1);
    assert_events(&b, "service create c; live; ");
    sw_buf_fini(&a.body);
    sw_buf_fini(&b.body);
}

static void events_skipped_by_a_snapshot_are_reported_as_lost(void **state)
{
    static struct answer a, b;
    uint64_t seen;

    (void)state;
    (void)model_create(&f.m, VIEW_SERVICE, build_service("a", 1));
    seen = view_index(f.m.view);
    follow(&a, seen);
    assert_events(&a, "live; ");
    view_set_position(f.m.view, seen + 100, 1); /* as if a snapshot had been installed */
    view_told_reset(f.m.view);
    assert_events(&a, "lost; ");
    follow(&b, seen);
    assert_events(&b, "lost; live; ");
    sw_buf_fini(&a.body);
    sw_buf_fini(&b.body);
}

static void discarded_events_are_reported_as_lost(void **state)
{
    static struct answer a;
    uint64_t web = model_create(&f.m, VIEW_SERVICE, build_service("web", 1));
    uint64_t seen = view_index(f.m.view);

    (void)state;
    for (uint64_t i = 0; i < 257; i++)
        model_scale(&f.m, web, 2 + i);
    follow(&a, seen);
    assert_non_null(strstr(sw_buf_str(&a.body), "\"lost\":true"));
    assert_non_null(strstr(sw_buf_str(&a.body), "\"replicas.new\":\"258\""));
    sw_buf_fini(&a.body);
}

static void invalid_position_is_a_bad_request(void **state)
{
    struct answer a = { 0 };

    (void)state;
    answer_ask(&a, t.router, "GET", "/events?after=x", NULL);
    answer_is(&a, 400, "invalid value");
    sw_buf_fini(&a.body);
}

#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(service_events_name_what_changed),
        T(nodes_produce_events_and_tasks_do_not),
        T(reconnecting_subscriber_gets_each_missed_event_once),
        T(events_skipped_by_a_snapshot_are_reported_as_lost),
        T(discarded_events_are_reported_as_lost),
        T(invalid_position_is_a_bad_request),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
