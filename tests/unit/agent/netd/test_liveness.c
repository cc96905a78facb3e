/* SPDX-License-Identifier: Apache-2.0
 * test_liveness.c - who is there, from what arrives of it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "agent/netd/liveness.h"

static enum liveness_news look(struct netd_liveness *p, uint64_t beats, unsigned second)
{
    return liveness_look(p, beats, beats, 1, 1000000 + second * 1000, false);
}

static void who_stops_is_silent_until_it_is_heard_again(void **state)
{
    struct netd_liveness p = { 0 };

    (void)state;
    assert_int_equal(look(&p, 1, 0), LIVENESS_HEARD);
    assert_int_equal(look(&p, 2, 1), LIVENESS_SAME);
    for (unsigned s = 2; s < 5; s++)
        assert_int_equal(look(&p, 2, s), LIVENESS_SAME);
    assert_int_equal(look(&p, 2, 5), LIVENESS_SILENT);
    assert_int_equal(look(&p, 2, 6), LIVENESS_SAME); /* told once */
    assert_int_equal(look(&p, 3, 7), LIVENESS_HEARD);
}

static void who_never_sent_a_beat_is_not_judged(void **state)
{
    struct netd_liveness p = { 0 };

    (void)state;
    assert_int_equal(liveness_look(&p, 0, 9, 1, 1000, false), LIVENESS_SAME);
    assert_int_equal(liveness_look(&p, 0, 9, 1, 90000, false), LIVENESS_SAME);
}

static void packets_are_as_good_as_beats(void **state)
{
    struct netd_liveness p = { 0 };

    (void)state;
    assert_int_equal(liveness_look(&p, 1, 1, 1, 1000, false), LIVENESS_HEARD);
    assert_int_equal(liveness_look(&p, 1, 2, 1, 4900, false), LIVENESS_SAME);
    assert_int_equal(liveness_look(&p, 1, 2, 1, 8800, false), LIVENESS_SAME);
    assert_int_equal(liveness_look(&p, 1, 2, 1, 8900, false), LIVENESS_SILENT);
}

static void who_stood_still_itself_blames_nobody(void **state)
{
    struct netd_liveness p = { 0 };

    (void)state;
    assert_int_equal(liveness_look(&p, 1, 1, 1, 1000, false), LIVENESS_HEARD);
    assert_int_equal(liveness_look(&p, 1, 1, 1, 60000, true), LIVENESS_SAME);
    assert_int_equal(liveness_look(&p, 1, 1, 1, 61000, false), LIVENESS_SAME);
    assert_int_equal(liveness_look(&p, 1, 1, 1, 64000, false), LIVENESS_SILENT);
}

static void many_peers_take_turns_and_get_more_time(void **state)
{
    struct netd_liveness p = { 0 };

    (void)state;
    assert_int_equal(liveness_changes(0), 1);
    assert_int_equal(liveness_changes(255), 1);
    assert_int_equal(liveness_changes(1000), 4);
    assert_int_equal(liveness_look(&p, 1, 1, 4, 1000, false), LIVENESS_HEARD);
    assert_int_equal(liveness_look(&p, 1, 1, 4, 16000, false), LIVENESS_SAME);
    assert_int_equal(liveness_look(&p, 1, 1, 4, 17000, false), LIVENESS_SILENT);
}

static void how_it_is_can_be_told_once_more(void **state)
{
    struct netd_liveness p = { 0 };

    (void)state;
    (void)look(&p, 1, 0);
    p.again = true;
    assert_int_equal(look(&p, 2, 1), LIVENESS_HEARD);
    assert_int_equal(look(&p, 2, 5), LIVENESS_SILENT);
    p.again = true;
    assert_int_equal(look(&p, 2, 6), LIVENESS_SILENT);
    assert_int_equal(look(&p, 2, 7), LIVENESS_SAME);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_stops_is_silent_until_it_is_heard_again),
        cmocka_unit_test(who_never_sent_a_beat_is_not_judged),
        cmocka_unit_test(packets_are_as_good_as_beats),
        cmocka_unit_test(who_stood_still_itself_blames_nobody),
        cmocka_unit_test(many_peers_take_turns_and_get_more_time),
        cmocka_unit_test(how_it_is_can_be_told_once_more),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
