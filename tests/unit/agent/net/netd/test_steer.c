/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/net/netd/packet/steer.h"
#include "common/base/time.h"
#include "tests/unit/agent/net/netd/frames.h"

enum { QUEUES = 2 };
enum { SYN = 0x02, ACK = 0x10 };

static unsigned queue_of(struct vtep_steer *s, unsigned port, int v6, uint8_t flags,
                         unsigned worker, int64_t now)
{
    struct flow fl = flow_a;
    struct vtep_frame f;
    uint8_t p[200];
    size_t n;

    fl.sport = (uint16_t)port;
    fl.v6 = v6;
    fl.flags = flags;
    n = put_tcp(p, &fl, 10);
    assert_true(vtep_frame_parse(p, n, &f));
    return vtep_steer(s, p, &f, worker, QUEUES, now);
}

static void connections_take_turns_and_keep_their_queue(void **state)
{
    struct vtep_steer *s = test_calloc(1, sizeof(*s));
    unsigned first[8], used[QUEUES] = { 0 };
    int64_t now = 77 * SW_NS_PER_S;

    (void)state;
    for (unsigned i = 0; i < 8; i++) {
        first[i] = queue_of(s, 40000 + i, i >= 4, SYN, 0, now);
        used[first[i]]++;
    }
    assert_int_equal(used[0], 4);
    assert_int_equal(used[1], 4);
    for (unsigned k = 0; k < 100; k++) {
        now += SW_NS_PER_S / 2;
        for (unsigned i = 8; i-- > 0;)
            assert_int_equal(queue_of(s, 40000 + i, i >= 4, ACK, k % QUEUES, now), first[i]);
    }
    test_free(s);
}

static void an_idle_flow_moves_to_the_worker_that_receives_it(void **state)
{
    struct vtep_steer *s = test_calloc(1, sizeof(*s));
    int64_t now = 0;

    (void)state;
    assert_int_equal(queue_of(s, 1, 0, ACK, 1, now), 1);
    now += 3 * SW_NS_PER_S; /* the kernel still sends the flow's replies to queue 1 */
    assert_int_equal(queue_of(s, 1, 0, ACK, 0, now), 1);
    now += 60 * SW_NS_PER_S;
    assert_int_equal(queue_of(s, 1, 0, ACK, 0, now), 0);
    now += SW_NS_PER_S / 4;
    assert_int_equal(queue_of(s, 1, 0, ACK, 1, now), 0);
    test_free(s);
}

static void the_client_follows_the_first_segment_after_the_handshake(void **state)
{
    struct vtep_steer *s = test_calloc(1, sizeof(*s));

    (void)state;
    assert_int_equal(queue_of(s, 1, 0, SYN | ACK, 0, 0), 0);
    assert_int_equal(queue_of(s, 1, 0, ACK, 1, 0), 1);
    assert_int_equal(queue_of(s, 1, 0, ACK, 0, 0), 1);
    assert_int_equal(queue_of(s, 1, 0, SYN | ACK, 0, 0), 1);
    test_free(s);
}

/* Two workers with flows that share an entry, one of which looked at the clock before the other. */
static void an_earlier_look_at_the_clock_is_no_silence(void **state)
{
    struct vtep_steer *s = test_calloc(1, sizeof(*s));
    int64_t later = 1000ll << 28;

    (void)state;
    assert_int_equal(queue_of(s, 1, 0, ACK, 0, later), 0);
    assert_int_equal(queue_of(s, 1, 0, ACK, 1, later - 1), 0);
    assert_int_equal(queue_of(s, 1, 0, ACK, 1, later), 0);
    test_free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(connections_take_turns_and_keep_their_queue),
        cmocka_unit_test(an_idle_flow_moves_to_the_worker_that_receives_it),
        cmocka_unit_test(the_client_follows_the_first_segment_after_the_handshake),
        cmocka_unit_test(an_earlier_look_at_the_clock_is_no_silence),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
