/* SPDX-License-Identifier: Apache-2.0
 * test_liveness.c - detection of unreachable peers from their heartbeats and packets. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "agent/net/netd/liveness.h"

static enum liveness_change check(struct netd_liveness *p, uint64_t beats, unsigned second)
{
    return liveness_check(p, beats, beats, 1, 1000000 + second * 1000, false);
}

static void peer_is_silent_after_four_missed_heartbeats_until_the_next(void **state)
{
    struct netd_liveness p = { 0 };

    (void)state;
    assert_int_equal(check(&p, 1, 0), LIVENESS_HEARD);
    assert_int_equal(check(&p, 2, 1), LIVENESS_SAME);
    for (unsigned s = 2; s < 5; s++)
        assert_int_equal(check(&p, 2, s), LIVENESS_SAME);
    assert_int_equal(check(&p, 2, 5), LIVENESS_SILENT);
    assert_int_equal(check(&p, 2, 6), LIVENESS_SAME); /* reported only once */
    assert_int_equal(check(&p, 3, 7), LIVENESS_HEARD);
}

static void peer_that_never_sent_a_heartbeat_is_never_silent(void **state)
{
    struct netd_liveness p = { 0 };

    (void)state;
    assert_int_equal(liveness_check(&p, 0, 9, 1, 1000, false), LIVENESS_SAME);
    assert_int_equal(liveness_check(&p, 0, 9, 1, 90000, false), LIVENESS_SAME);
}

static void data_packets_count_as_heartbeats(void **state)
{
    struct netd_liveness p = { 0 };

    (void)state;
    assert_int_equal(liveness_check(&p, 1, 1, 1, 1000, false), LIVENESS_HEARD);
    assert_int_equal(liveness_check(&p, 1, 2, 1, 4900, false), LIVENESS_SAME);
    assert_int_equal(liveness_check(&p, 1, 2, 1, 8800, false), LIVENESS_SAME);
    assert_int_equal(liveness_check(&p, 1, 2, 1, 8900, false), LIVENESS_SILENT);
}

static void local_stall_restarts_the_timeout(void **state)
{
    struct netd_liveness p = { 0 };

    (void)state;
    assert_int_equal(liveness_check(&p, 1, 1, 1, 1000, false), LIVENESS_HEARD);
    assert_int_equal(liveness_check(&p, 1, 1, 1, 60000, true), LIVENESS_SAME);
    assert_int_equal(liveness_check(&p, 1, 1, 1, 61000, false), LIVENESS_SAME);
    assert_int_equal(liveness_check(&p, 1, 1, 1, 64000, false), LIVENESS_SILENT);
}

static void interval_and_timeout_grow_with_the_number_of_peers(void **state)
{
    struct netd_liveness p = { 0 };

    (void)state;
    assert_int_equal(liveness_interval(0), 1);
    assert_int_equal(liveness_interval(255), 1);
    assert_int_equal(liveness_interval(1000), 4);
    assert_int_equal(liveness_check(&p, 1, 1, 4, 1000, false), LIVENESS_HEARD);
    assert_int_equal(liveness_check(&p, 1, 1, 4, 16000, false), LIVENESS_SAME);
    assert_int_equal(liveness_check(&p, 1, 1, 4, 17000, false), LIVENESS_SILENT);
}

static void unchanged_state_is_reported_again_on_request(void **state)
{
    struct netd_liveness p = { 0 };

    (void)state;
    (void)check(&p, 1, 0);
    p.again = true;
    assert_int_equal(check(&p, 2, 1), LIVENESS_HEARD);
    assert_int_equal(check(&p, 2, 5), LIVENESS_SILENT);
    p.again = true;
    assert_int_equal(check(&p, 2, 6), LIVENESS_SILENT);
    assert_int_equal(check(&p, 2, 7), LIVENESS_SAME);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(peer_is_silent_after_four_missed_heartbeats_until_the_next),
        cmocka_unit_test(peer_that_never_sent_a_heartbeat_is_never_silent),
        cmocka_unit_test(data_packets_count_as_heartbeats),
        cmocka_unit_test(local_stall_restarts_the_timeout),
        cmocka_unit_test(interval_and_timeout_grow_with_the_number_of_peers),
        cmocka_unit_test(unchanged_state_is_reported_again_on_request),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
