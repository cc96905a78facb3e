/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "agent/net/netd/packet/backlog.h"

#define MS INT64_C(1000000)

/* Milliseconds until the next segment is given up, looking every millisecond; -1: not within 1 s.
 */
static int next_shed(struct vtep_backlog *b, int64_t *now)
{
    for (int ms = 1; ms <= 1000; ms++) {
        *now += MS;
        if (vtep_backlog_shed(b, *now))
            return ms;
    }
    return -1;
}

static void a_queue_that_runs_empty_now_and_then_is_left_alone(void **state)
{
    struct vtep_backlog b = { 0 };
    int64_t now = 5000 * MS;

    (void)state;
    for (int i = 0; i < 100; i++) {
        vtep_backlog_empty(&b);
        for (int ms = 0; ms < 99; ms++)
            assert_false(vtep_backlog_shed(&b, now += MS));
    }
}

/* RFC 8289: after an interval, then each time an interval divided by the root of the count. */
static void a_standing_queue_gives_up_segments_ever_more_often(void **state)
{
    struct vtep_backlog b = { 0 };
    int64_t now = 5000 * MS;

    (void)state;
    vtep_backlog_empty(&b);
    assert_int_equal(next_shed(&b, &now), 101); /* seen after 1 ms */
    assert_int_equal(next_shed(&b, &now), 100);
    assert_int_equal(next_shed(&b, &now), 71);
    assert_int_equal(next_shed(&b, &now), 58);
    assert_int_equal(next_shed(&b, &now), 50);
}

static void it_stops_when_empty_and_remembers_for_a_while(void **state)
{
    struct vtep_backlog b = { 0 };
    int64_t now = 5000 * MS;

    (void)state;
    vtep_backlog_empty(&b);
    for (int i = 0; i < 6; i++)
        assert_true(next_shed(&b, &now) > 0);
    vtep_backlog_empty(&b);
    assert_int_equal(next_shed(&b, &now), 101);
    assert_int_equal(next_shed(&b, &now), 50); /* goes on with the fourth */
    vtep_backlog_empty(&b);
    now += 3000 * MS; /* nobody looks while nothing comes: that is no waiting */
    assert_int_equal(next_shed(&b, &now), 101);
    assert_int_equal(next_shed(&b, &now), 100); /* begins anew */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_queue_that_runs_empty_now_and_then_is_left_alone),
        cmocka_unit_test(a_standing_queue_gives_up_segments_ever_more_often),
        cmocka_unit_test(it_stops_when_empty_and_remembers_for_a_while),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
