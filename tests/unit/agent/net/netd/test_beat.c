/* SPDX-License-Identifier: Apache-2.0
 * test_beat.c - the schedule of heartbeats. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "agent/net/netd/packet/beat.h"

#define PEERS 5000

static void each_of_5000_peers_gets_one_heartbeat_per_interval(void **state)
{
    static struct vtep_peer_count counts[PEERS];
    static unsigned beats[PEERS];
    uint8_t plain[VTEP_BEAT_BYTES];

    (void)state;
    for (uint64_t round = 1; round <= 60; round++) {
        unsigned sent = 0;

        for (size_t i = 0; i < PEERS; i++) {
            const struct vtep_peer peer = { .node = 3 * i, .count = &counts[i] };
            bool due = vtep_beat_is_due(&peer, round, 20, plain);

            sent += due;
            beats[i] += due;
        }
        assert_in_range(sent, 180, 320);
    }
    for (size_t i = 0; i < PEERS; i++)
        assert_int_equal(beats[i], 3);
}

static void longer_interval_of_the_peer_is_used(void **state)
{
    const uint8_t wants_20_s[VTEP_BEAT_BYTES] = { 0, 20, 0, 20 };
    struct vtep_peer_count count = { 0 };
    const struct vtep_peer peer = { .node = 2, .count = &count };
    uint8_t plain[VTEP_BEAT_BYTES];
    unsigned sent = 0;

    (void)state;
    vtep_beat_received(&count, 0, wants_20_s);
    for (uint64_t round = 1; round <= 100; round++)
        sent += vtep_beat_is_due(&peer, round, 1, plain);
    assert_int_equal(sent, 5);
    assert_memory_equal(plain, "\0\x14\0\x01", 4);
}

static void promise_is_kept_when_the_interval_changes(void **state)
{
    struct vtep_peer_count count = { 0 };
    const struct vtep_peer peer = { .node = 2, .count = &count };
    uint8_t plain[VTEP_BEAT_BYTES];
    uint64_t deadline = 1;

    (void)state;
    for (uint64_t round = 1; round <= 500; round++) {
        assert_true(round <= deadline);
        if (vtep_beat_is_due(&peer, round, round / 37 % 2 == 0 ? 1 : 20, plain))
            deadline = round + vtep_be16(plain);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_of_5000_peers_gets_one_heartbeat_per_interval),
        cmocka_unit_test(longer_interval_of_the_peer_is_used),
        cmocka_unit_test(promise_is_kept_when_the_interval_changes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
