/* SPDX-License-Identifier: Apache-2.0
 * Tests which readers receive which events, and in what order. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "agent/base/event/event.h"
#include "common/base/macro.h"
#include "tests/lib/test_heap.h"

struct client {
    struct event_reader *reader;
    char got[16384]; /* "a b c " */
    bool lazy;       /* becomes busy after each event */
    bool ended;
};

static struct {
    struct test_heap heap;
    struct event_log *log;
    int64_t now_ns;
    struct sw_err err;
} t;

static int64_t now(void)
{
    return t.now_ns;
}

static int setup(void **state)
{
    (void)state;
    memset(&t, 0, sizeof(t));
    test_heap_init(&t.heap);
    t.now_ns = 1000;
    t.log = event_log_new(now);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    event_log_free(t.log);
    test_heap_check(&t.heap);
    test_heap_fini(&t.heap);
    return 0;
}

static bool take(const struct event *e, void *arg)
{
    struct client *c = arg;

    assert_false(c->ended);
    assert_true(strlen(c->got) + strlen(e->id) + 2 < sizeof(c->got));
    strcat(strcat(c->got, e->id), " ");
    return !c->lazy;
}

static void on_ended(void *arg)
{
    ((struct client *)arg)->ended = true;
}

static void join(struct client *c, int64_t since_ns, int64_t until_ns)
{
    struct event_reader_options o = {
        .since_ns = since_ns, .until_ns = until_ns, .take = take, .ended = on_ended, .arg = c
    };

    c->reader = event_reader_new(t.log, &o);
    event_reader_go_on(c->reader);
}

static void emit(const char *id, int64_t time_ns, bool late)
{
    event_emit(t.log,
               &(struct event){
                   .type = "image", .action = "tag", .id = id, .time_ns = time_ns, .late = late });
}

static void assert_received(struct client *c, const char *want)
{
    assert_string_equal(c->got, want);
    c->got[0] = '\0';
}

static void reader_receives_history_and_new_events(void **state)
{
    static struct client all, later, fresh, past;

    (void)state;
    emit("a", 0, false);
    t.now_ns = 2000;
    emit("b", 0, false);
    join(&all, 1, 0);
    join(&later, 2000, 0);
    join(&fresh, 0, 0);
    join(&past, 0, 1999);
    assert_received(&all, "a b ");
    assert_received(&later, "b ");
    assert_received(&fresh, "");
    assert_received(&past, "a ");
    assert_int_equal(event_readers(t.log), 4);
    emit("c", 0, false);
    assert_received(&all, "c ");
    assert_received(&later, "c ");
    assert_received(&fresh, "c ");
    assert_received(&past, "");
    event_reader_free(all.reader);
    emit("d", 0, false);
    assert_received(&all, "");
    assert_received(&fresh, "d ");
}

static void history_keeps_only_the_last_events(void **state)
{
    static struct client c;
    char want[16384] = "";

    (void)state;
    for (int i = 0; i < 300; i++) {
        char id[8];

        (void)snprintf(id, sizeof(id), "%d", i);
        emit(id, 1000 + i, false);
        if (i >= 300 - 256)
            strcat(strcat(want, id), " ");
    }
    join(&c, 1, 0);
    assert_received(&c, want);
}

/* A container's labels may be large, and each of its events carries all of them. */
static void history_and_queues_are_limited_in_bytes(void **state)
{
    static char text[300 << 10];
    static struct client c;
    static struct client lazy = { .lazy = true };
    const struct event_attribute a[] = { { "label", text } };
    const char *ids[] = { "0", "1", "2", "3", "4" };

    (void)state;
    memset(text, 'x', sizeof(text) - 1);
    join(&lazy, 0, 0);
    for (int i = 0; i < 5; i++)
        event_emit(t.log, &(struct event){ .type = "container",
                                           .action = "start",
                                           .id = ids[i],
                                           .time_ns = 1000 + i,
                                           .attributes = a,
                                           .n_attributes = 1 });
    join(&c, 1, 0);
    assert_received(&c, "2 3 4 "); /* 1 MiB */
    for (int i = 5; i < 29; i++)
        event_emit(t.log,
                   &(struct event){
                       .type = "container", .action = "die", .attributes = a, .n_attributes = 1 });
    assert_false(lazy.ended);
    event_emit(t.log,
               &(struct event){ .type = "x", .action = "y", .attributes = a, .n_attributes = 1 });
    event_emit(t.log, &(struct event){ .type = "x", .action = "y" });
    assert_true(lazy.ended); /* 8 MiB */
}

/* Cluster events arrive late when the manager was disconnected for a while. */
static void late_event_reaches_only_readers_that_started_earlier(void **state)
{
    static struct client before, after, since, next;

    (void)state;
    join(&before, 0, 0);
    emit("a", 1500, false);
    t.now_ns = 2000;
    join(&after, 0, 0);
    join(&since, 1100, 0);
    assert_received(&since, "a ");
    emit("late", 1200, true);
    assert_received(&before, "a late ");
    assert_received(&after, "");
    assert_received(&since, "late ");
    join(&next, 1, 0);
    assert_received(&next, "late a "); /* sorted by time */
    emit("skewed", 1300, false);       /* a live event, dated by another node's clock */
    assert_received(&after, "skewed ");
}

static void events_are_queued_for_a_busy_reader(void **state)
{
    static struct client c = { .lazy = true };

    (void)state;
    emit("a", 0, false);
    emit("b", 0, false);
    join(&c, 1, 0);
    assert_received(&c, "a ");
    emit("c", 0, false);
    assert_received(&c, "");
    assert_int_equal(event_reader_unread(c.reader), 2);
    event_reader_go_on(c.reader);
    assert_received(&c, "b ");
    c.lazy = false;
    event_reader_go_on(c.reader);
    emit("d", 0, false);
    assert_received(&c, "c d ");
}

static void stalled_reader_is_ended_and_others_continue(void **state)
{
    static struct client c = { .lazy = true };
    static struct client other;

    (void)state;
    join(&c, 0, 0);
    join(&other, 0, 0);
    for (int i = 0; i < 1 + 1024; i++)
        emit("x", 0, false);
    assert_false(c.ended);
    assert_int_equal(event_reader_unread(c.reader), 1024);
    emit("x", 0, false);
    assert_true(c.ended);
    assert_received(&c, "x ");
    assert_int_equal(event_readers(t.log), 1);
    assert_int_equal(strlen(other.got), 2 * (1 + 1024 + 1));
}

static void readers_are_ended_when_events_are_lost(void **state)
{
    static struct client c;

    (void)state;
    join(&c, 0, 0);
    event_lost(t.log, "no reason");
    assert_true(c.ended);
}

static bool check(const struct event *e, void *arg)
{
    assert_string_equal(e->type, "container");
    assert_string_equal(e->action, "die");
    assert_string_equal(e->id, "");
    assert_string_equal(e->scope, "local");
    assert_int_equal(e->time_ns, 1000);
    /* the later attribute wins over the label */
    assert_string_equal(event_value(e, "image"), "web:1");
    assert_string_equal(event_value(e, "exitCode"), "3");
    assert_null(event_value(e, "name"));
    ((struct client *)arg)->ended = true;
    return true;
}

static void log_copies_the_strings_of_an_event(void **state)
{
    static struct client c;
    char code[] = "3";
    const struct event_attribute a[] = { { "image", "a label" },
                                         { "exitCode", code },
                                         { "image", "web:1" } };
    struct event_reader_options o = { .since_ns = 1, .take = check, .ended = on_ended, .arg = &c };

    (void)state;
    event_emit(t.log, &(struct event){ .type = "container",
                                       .action = "die",
                                       .attributes = a,
                                       .n_attributes = SW_ARRAY_LEN(a) });
    code[0] = '4';
    c.reader = event_reader_new(t.log, &o);
    event_reader_go_on(c.reader);
    assert_true(c.ended);
    event_emit(NULL, &(struct event){ .type = "x", .action = "y" }); /* a NULL log is ignored */
}

#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(reader_receives_history_and_new_events),
        T(history_keeps_only_the_last_events),
        T(history_and_queues_are_limited_in_bytes),
        T(late_event_reaches_only_readers_that_started_earlier),
        T(events_are_queued_for_a_busy_reader),
        T(stalled_reader_is_ended_and_others_continue),
        T(readers_are_ended_when_events_are_lost),
        T(log_copies_the_strings_of_an_event),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
