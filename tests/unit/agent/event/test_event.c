/* SPDX-License-Identifier: Apache-2.0
 * Who hears which events, and in which order. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "agent/event/event.h"
#include "common/base/macro.h"
#include "tests/lib/test_heap.h"

struct client {
    struct event_reader *reader;
    char got[16384]; /* "a b c " */
    bool lazy;       /* takes one at a time */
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
    return event_log_new(&t.log, now, &t.err);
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

    assert_int_equal(event_reader_new(&c->reader, t.log, &o, &t.err), 0);
    event_reader_go_on(c->reader);
}

static void tell(const char *id, int64_t time_ns, bool late)
{
    event_emit(t.log,
               &(struct event){
                   .type = "image", .action = "tag", .id = id, .time_ns = time_ns, .late = late });
}

static void heard(struct client *c, const char *want)
{
    assert_string_equal(c->got, want);
    c->got[0] = '\0';
}

static void a_reader_gets_what_was_since_then_and_what_comes(void **state)
{
    static struct client all, later, fresh, past;

    (void)state;
    tell("a", 0, false);
    t.now_ns = 2000;
    tell("b", 0, false);
    join(&all, 1, 0);
    join(&later, 2000, 0);
    join(&fresh, 0, 0);
    join(&past, 0, 1999);
    heard(&all, "a b ");
    heard(&later, "b ");
    heard(&fresh, "");
    heard(&past, "a ");
    assert_int_equal(event_readers(t.log), 4);
    tell("c", 0, false);
    heard(&all, "c ");
    heard(&later, "c ");
    heard(&fresh, "c ");
    heard(&past, "");
    event_reader_free(all.reader);
    tell("d", 0, false);
    heard(&all, "");
    heard(&fresh, "d ");
}

static void only_the_last_ones_are_kept(void **state)
{
    static struct client c;
    char want[16384] = "";

    (void)state;
    for (int i = 0; i < 300; i++) {
        char id[8];

        (void)snprintf(id, sizeof(id), "%d", i);
        tell(id, 1000 + i, false);
        if (i >= 300 - 256)
            strcat(strcat(want, id), " ");
    }
    join(&c, 1, 0);
    heard(&c, want);
}

/* A container's labels may be long, and each of its events has them all. */
static void large_ones_take_the_place_of_many(void **state)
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
    heard(&c, "2 3 4 "); /* 1 MiB */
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

/* The swarm's come from a manager that was away for a while. */
static void a_late_one_is_for_those_who_listened_then(void **state)
{
    static struct client before, after, since, next;

    (void)state;
    join(&before, 0, 0);
    tell("a", 1500, false);
    t.now_ns = 2000;
    join(&after, 0, 0);
    join(&since, 1100, 0);
    heard(&since, "a ");
    tell("late", 1200, true);
    heard(&before, "a late ");
    heard(&after, "");
    heard(&since, "late ");
    join(&next, 1, 0);
    heard(&next, "late a ");     /* by their time */
    tell("skewed", 1300, false); /* another machine's clock: it happens now */
    heard(&after, "skewed ");
}

static void what_a_busy_reader_misses_waits_for_it(void **state)
{
    static struct client c = { .lazy = true };

    (void)state;
    tell("a", 0, false);
    tell("b", 0, false);
    join(&c, 1, 0);
    heard(&c, "a ");
    tell("c", 0, false);
    heard(&c, "");
    assert_int_equal(event_reader_unread(c.reader), 2);
    event_reader_go_on(c.reader);
    heard(&c, "b ");
    c.lazy = false;
    event_reader_go_on(c.reader);
    tell("d", 0, false);
    heard(&c, "c d ");
}

static void one_that_never_reads_is_ended_and_the_others_are_not(void **state)
{
    static struct client c = { .lazy = true };
    static struct client other;

    (void)state;
    join(&c, 0, 0);
    join(&other, 0, 0);
    for (int i = 0; i < 1 + 1024; i++)
        tell("x", 0, false);
    assert_false(c.ended);
    assert_int_equal(event_reader_unread(c.reader), 1024);
    tell("x", 0, false);
    assert_true(c.ended);
    heard(&c, "x ");
    assert_int_equal(event_readers(t.log), 1);
    assert_int_equal(strlen(other.got), 2 * (1 + 1024 + 1));
}

static void who_would_miss_some_is_ended(void **state)
{
    static struct client c;

    (void)state;
    join(&c, 0, 0);
    event_lost(t.log, "no reason");
    assert_true(c.ended);
    c.ended = false;
    join(&c, 0, 0);
    test_heap_fail_nth(&t.heap, 1);
    tell("a", 0, false);
    assert_true(c.ended);
}

static bool check(const struct event *e, void *arg)
{
    assert_string_equal(e->type, "container");
    assert_string_equal(e->action, "die");
    assert_string_equal(e->id, "");
    assert_string_equal(e->scope, "local");
    assert_int_equal(e->time_ns, 1000);
    assert_string_equal(event_value(e, "image"), "web:1"); /* its own, not the label */
    assert_string_equal(event_value(e, "exitCode"), "3");
    assert_null(event_value(e, "name"));
    ((struct client *)arg)->ended = true;
    return true;
}

static void it_keeps_texts_of_its_own(void **state)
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
    assert_int_equal(event_reader_new(&c.reader, t.log, &o, &t.err), 0);
    event_reader_go_on(c.reader);
    assert_true(c.ended);
    event_emit(NULL, &(struct event){ .type = "x", .action = "y" }); /* nobody listens */
}

#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(a_reader_gets_what_was_since_then_and_what_comes),
        T(only_the_last_ones_are_kept),
        T(large_ones_take_the_place_of_many),
        T(a_late_one_is_for_those_who_listened_then),
        T(what_a_busy_reader_misses_waits_for_it),
        T(one_that_never_reads_is_ended_and_the_others_are_not),
        T(who_would_miss_some_is_ended),
        T(it_keeps_texts_of_its_own),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
