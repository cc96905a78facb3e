/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/grpc/priv.h"
#include "tests/unit/common/grpc/ends.h"

static int setup(void **state)
{
    struct ends *e = test_calloc(1, sizeof(*e));

    ends_init(e, 0);
    *state = e;
    return 0;
}

static int setup_single_bytes(void **state)
{
    struct ends *e = test_calloc(1, sizeof(*e));

    ends_init(e, 1);
    *state = e;
    return 0;
}

static int teardown(void **state)
{
    ends_fini(*state);
    test_free(*state);
    return 0;
}

static void assert_received(const struct call_log *t, const char *what)
{
    assert_string_equal(sw_buf_str(&t->said), what);
}

static void an_answer_comes_back_with_its_status(void **state)
{
    struct ends *e = *state;
    const struct grpc_meta meta[] = { { "dir-name", "a b%ü", 6 },
                                      { "followpaths", "x", 1 },
                                      { "followpaths", "", 0 },
                                      { "raw-bin", "\0\1\n\xff", 4 } };
    struct call_log t = { 0 };
    struct grpc_call *c;
    size_t len;

    e->served[0].echo = true;
    assert_int_equal(ends_call(e, &t, "/p.Service/Method", meta, 4), 0);
    (void)grpc_send(t.c, "one", 3);
    (void)grpc_send(t.c, "", 0);
    ends_run(e);
    assert_received(&e->served[0], "one||");
    assert_int_equal(e->served[0].halves, 0);
    c = e->served[0].c;
    assert_string_equal(e->path, "/p.Service/Method");
    assert_string_equal(grpc_meta(c, "dir-name", 0, NULL), "a b%ü");
    assert_string_equal(grpc_meta(c, "followpaths", 0, NULL), "x");
    assert_string_equal(grpc_meta(c, "followpaths", 1, NULL), "");
    assert_null(grpc_meta(c, "followpaths", 2, NULL));
    assert_memory_equal(grpc_meta(c, "raw-bin", 0, &len), "\0\1\n\xff", 5);
    assert_int_equal(len, 4);
    (void)grpc_send(t.c, "two", 3);
    grpc_send_end(t.c);
    ends_run(e);
    assert_received(&t, "one||two|");
    assert_int_equal(t.ends, 1);
    assert_int_equal(t.status, GRPC_OK);
    assert_string_equal(t.text, "");
    assert_int_equal(e->served[0].halves, 1);
    assert_int_equal(e->served[0].ends, 0);
    sw_buf_fini(&t.said);
}

static void error_message_may_have_any_characters(void **state)
{
    struct ends *e = *state;
    struct call_log t = { 0 };

    e->served[0].refuses = true;
    assert_int_equal(ends_call(e, &t, "/a/b", NULL, 0), 0);
    (void)grpc_send(t.c, "nobody reads this", 17);
    ends_run(e);
    assert_int_equal(t.ends, 1);
    assert_int_equal(t.status, GRPC_NOT_FOUND);
    assert_string_equal(t.text, "no „x“\n");
    assert_int_equal(e->client.closed + e->server.closed, 0);
}

static void messages_larger_than_the_window_arrive(void **state)
{
    struct ends *e = *state;
    struct call_log t = { .counts = true };
    size_t len = e->step == 1 ? 70000 : GRPC_MESSAGE_MAX;
    char *big = test_calloc(1, len);

    e->served[0].echo = e->served[0].counts = true;
    assert_int_equal(ends_call(e, &t, "/a/b", NULL, 0), 0);
    assert_true(grpc_send(t.c, big, len) > len);
    grpc_send_end(t.c);
    ends_run(e);
    assert_int_equal(e->served[0].bytes, len);
    assert_int_equal(t.bytes, len);
    assert_int_equal(t.status, GRPC_OK);
    assert_int_equal(t.ends, 1);
    assert_int_equal(t.drained, len > GRPC_HIGH ? 1 : 0);
    test_free(big);
}

static void paused_call_does_not_block_other_calls(void **state)
{
    static char piece[100000];
    struct ends *e = *state;
    struct call_log slow = { 0 };
    struct call_log quick = { .counts = true };
    size_t waiting = 0;

    e->served[0].counts = e->served[1].counts = e->served[1].echo = true;
    assert_int_equal(ends_call(e, &slow, "/a/slow", NULL, 0), 0);
    (void)grpc_send(slow.c, piece, sizeof(piece));
    ends_run(e);
    grpc_pause(e->served[0].c, true);
    for (int i = 0; i < 50; i++)
        waiting = grpc_send(slow.c, piece, sizeof(piece));
    ends_run(e);
    assert_true(waiting > GRPC_HIGH);
    assert_int_equal(slow.drained, 0);
    assert_int_equal(e->served[0].messages, 1);
    assert_int_equal(ends_call(e, &quick, "/a/quick", NULL, 0), 0);
    for (int i = 0; i < 50; i++)
        (void)grpc_send(quick.c, piece, sizeof(piece));
    grpc_send_end(quick.c);
    ends_run(e);
    assert_int_equal(quick.bytes, 50 * sizeof(piece));
    assert_int_equal(quick.ends, 1);
    grpc_pause(e->served[0].c, false);
    ends_run(e);
    assert_int_equal(e->served[0].messages, 51);
    assert_int_equal(slow.drained, 1);
}

/* This is how a user behaves that writes each message to disk before taking the next. */
static void input_stays_buffered_when_pausing_after_each_message(void **state)
{
    static char piece[100000];
    struct ends *e = *state;
    struct call_log t = { 0 };

    e->served[0].counts = e->served[0].pauses = true;
    assert_int_equal(ends_call(e, &t, "/a/b", NULL, 0), 0);
    for (int i = 0; i < 40; i++)
        (void)grpc_send(t.c, piece, sizeof(piece));
    ends_run(e);
    for (unsigned n = 1; n < 40; n++) {
        const struct grpc_call *c = e->served[0].c;

        assert_int_equal(e->served[0].messages, n);
        assert_true(t.drained > 0 || c->in.len - c->in_pos > 2 * sizeof(piece));
        grpc_pause(e->served[0].c, false);
        ends_run(e);
    }
    assert_int_equal(t.drained, 1);
}

static void the_end_waits_for_a_paused_user(void **state)
{
    struct ends *e = *state;
    struct call_log t = { 0 };

    assert_int_equal(ends_call(e, &t, "/a/b", NULL, 0), 0);
    ends_run(e);
    grpc_pause(t.c, true);
    (void)grpc_send(e->served[0].c, "last", 4);
    grpc_end(e->served[0].c, GRPC_OK, NULL, NULL, 0);
    ends_run(e);
    assert_int_equal(t.messages + t.ends, 0);
    grpc_pause(t.c, false);
    ends_run(e);
    assert_received(&t, "last|");
    assert_int_equal(t.ends, 1);
    assert_int_equal(t.status, GRPC_OK);
    sw_buf_fini(&t.said);
}

static void either_side_may_cancel(void **state)
{
    struct ends *e = *state;
    struct call_log t = { 0 };

    assert_int_equal(ends_call(e, &t, "/a/b", NULL, 0), 0);
    ends_run(e);
    grpc_pause(e->served[0].c, true); /* a paused call still gets end() */
    grpc_cancel(t.c);
    ends_run(e);
    assert_int_equal(e->served[0].ends, 1);
    assert_int_equal(e->served[0].status, GRPC_CANCELLED);
    assert_int_equal(t.ends, 0);
    assert_int_equal(ends_call(e, &t, "/a/b", NULL, 0), 0);
    ends_run(e);
    grpc_cancel(e->served[1].c);
    ends_run(e);
    assert_int_equal(t.ends, 1);
    assert_int_equal(t.status, GRPC_CANCELLED);
    assert_int_equal(ends_call(e, &t, "/a/b", NULL, 0), 0);
    grpc_cancel(t.c); /* before it was sent */
    ends_run(e);
    assert_int_equal(t.ends, 1);
    assert_int_equal(e->client.closed + e->server.closed, 0);
}

static void calls_above_the_concurrency_limit_are_queued(void **state)
{
    struct ends *e = *state;
    static struct call_log t[300];

    memset(t, 0, sizeof(t));
    ends_run(e); /* let the client learn the limit */
    for (int i = 0; i < 300; i++)
        assert_int_equal(ends_call(e, &t[i], "/a/b", NULL, 0), 0);
    ends_run(e);
    assert_int_equal(e->n_served, 250);
    for (int i = 0; i < 100; i++)
        grpc_cancel(t[i].c);
    ends_run(e);
    assert_int_equal(e->n_served, 300);
}

static void a_call_that_nobody_serves_is_unimplemented(void **state)
{
    struct ends *e = *state;
    struct call_log t = { 0 };

    e->served[0].ignores = true;
    assert_int_equal(ends_call(e, &t, "/a/b", NULL, 0), 0);
    ends_run(e);
    assert_int_equal(t.status, GRPC_UNIMPLEMENTED);
    assert_int_equal(t.ends, 1);
}

static void calls_end_with_their_connection(void **state)
{
    struct ends *e = *state;
    struct call_log t = { 0 };
    struct call_log paused = { 0 };

    assert_int_equal(ends_call(e, &t, "/a/b", NULL, 0), 0);
    assert_int_equal(ends_call(e, &paused, "/a/b", NULL, 0), 0);
    ends_run(e);
    grpc_pause(paused.c, true);
    (void)grpc_send(e->served[1].c, "lost", 4);
    grpc_end(e->served[1].c, GRPC_OK, NULL, NULL, 0);
    ends_run(e);
    grpc_input(e->client.g, NULL, 0);
    assert_int_equal(t.status, GRPC_UNAVAILABLE);
    assert_int_equal(paused.status, GRPC_UNAVAILABLE); /* one message was not delivered */
    assert_int_equal(t.ends + paused.ends, 2);
    assert_int_equal(e->client.closed, 1);
    assert_int_equal(ends_call(e, &t, "/a/b", NULL, 0), SW_E_UNAVAILABLE);
    grpc_input(e->server.g, NULL, 0);
    assert_int_equal(e->served[0].status, GRPC_CANCELLED);
    assert_int_equal(e->served[0].ends, 1);
    assert_int_equal(e->served[1].ends, 0);
    grpc_input(e->server.g, NULL, 0);
    assert_int_equal(e->server.closed, 1);
}

static void a_connection_may_be_freed_in_an_event(void **state)
{
    struct ends *e = *state;
    struct call_log t = { 0 };

    e->served[0].frees = &e->server;
    assert_int_equal(ends_call(e, &t, "/a/b", NULL, 0), 0);
    (void)grpc_send(t.c, "x", 1);
    (void)grpc_send(t.c, "y", 1);
    ends_run(e);
    assert_null(e->server.g);
    assert_int_equal(e->served[0].messages, 1);
    assert_int_equal(e->client.closed, 0); /* a call is still in progress */
    grpc_input(e->client.g, NULL, 0);
    assert_int_equal(t.ends, 1);
    assert_int_equal(t.status, GRPC_UNAVAILABLE);
}

static void long_lists_travel_as_metadata(void **state)
{
    static struct grpc_meta meta[3000];
    static char names[3000][40];
    struct ends *e = *state;
    struct call_log t = { 0 };

    for (unsigned i = 0; i < 3000; i++) {
        int len = snprintf(names[i], sizeof(names[i]), "some/%u/folder/with/a-name/*.o", i);

        meta[i] = (struct grpc_meta){ "exclude-patterns", names[i], (size_t)len };
    }
    assert_int_equal(ends_call(e, &t, "/a/b", meta, 3000), 0);
    ends_run(e);
    for (unsigned i = 0; i < 3000; i += 999)
        assert_string_equal(grpc_meta(e->served[0].c, "exclude-patterns", i, NULL), names[i]);
    assert_null(grpc_meta(e->served[0].c, "exclude-patterns", 3000, NULL));
}

static void metadata_that_would_break_the_connection_is_refused(void **state)
{
    struct ends *e = *state;
    char *big = test_calloc(1, GRPC_META_MAX);
    struct grpc_meta meta = { "followpaths", "a\nb", 3 };
    struct call_log t = { 0 };

    assert_int_equal(ends_call(e, &t, "/a/b", &meta, 1), SW_E_INVALID);
    memset(big, 'x', GRPC_META_MAX);
    meta = (struct grpc_meta){ "followpaths", big, GRPC_META_MAX };
    assert_int_equal(ends_call(e, &t, "/a/b", &meta, 1), SW_E_INVALID);
    test_free(big);
}

#define EACH_WAY(f)                                                                                \
    cmocka_unit_test_setup_teardown(f, setup, teardown),                                           \
        cmocka_unit_test_setup_teardown(f, setup_single_bytes, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        EACH_WAY(an_answer_comes_back_with_its_status),
        EACH_WAY(error_message_may_have_any_characters),
        EACH_WAY(messages_larger_than_the_window_arrive),
        cmocka_unit_test_setup_teardown(paused_call_does_not_block_other_calls, setup, teardown),
        cmocka_unit_test_setup_teardown(input_stays_buffered_when_pausing_after_each_message, setup,
                                        teardown),
        EACH_WAY(the_end_waits_for_a_paused_user),
        EACH_WAY(either_side_may_cancel),
        EACH_WAY(calls_above_the_concurrency_limit_are_queued),
        EACH_WAY(a_call_that_nobody_serves_is_unimplemented),
        EACH_WAY(calls_end_with_their_connection),
        EACH_WAY(a_connection_may_be_freed_in_an_event),
        cmocka_unit_test_setup_teardown(long_lists_travel_as_metadata, setup, teardown),
        EACH_WAY(metadata_that_would_break_the_connection_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
