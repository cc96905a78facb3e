/* SPDX-License-Identifier: Apache-2.0
 * test_failure.c - a failed leader is replaced quickly, and a slow or distant one is kept.
 *
 * Time advances in steps of 10 ms. Messages have a latency, and a member can be stalled: it then
 * neither ticks nor reads, but its kernel still acknowledges. Each test runs several seeds. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/map.h"
#include "common/log/log.h"
#include "sim.h"

#define MEMBERS 3
#define STEP_MS 10
#define SEEDS   15

struct world {
    struct sim s;
    uint64_t random;
    unsigned rtt_ms;
    bool has_tcp_info;
    unsigned stall_max_ms; /* each member is stalled for up to this long, again and again */
    uint64_t tick_ms[MEMBERS];
    uint64_t stalled_until_ms[MEMBERS];
    uint64_t silent_since_ms[MEMBERS]; /* 0: its machine is up */
};

static struct world w;
static unsigned election_max_ms;

static unsigned random_below(unsigned n)
{
    w.random = sw_hash_u64(w.random + 0x9e3779b97f4a7c15ull);
    return (unsigned)((w.random >> 16) % n);
}

static bool delay_message(struct sim *s, struct sim_msg *m, const struct cons_frame *f)
{
    (void)f;
    m->held = true;
    m->due_ms = s->now_ms + w.rtt_ms / 2;
    return true;
}

static bool tcp_info(void *arg, uint64_t member, struct consensus_tcp_info *out)
{
    uint64_t since = w.silent_since_ms[member - 1];

    (void)arg;
    out->rtt_ms = w.rtt_ms;
    out->ack_age_ms = since == 0 ? 0 : (uint32_t)(w.s.now_ms - since);
    return w.has_tcp_info && w.s.node[member - 1].c != NULL;
}

static void use_manager_timeouts(struct consensus_options *o)
{
    o->election_ms = 800;
    o->election_max_ms = election_max_ms;
}

static bool runs(unsigned i)
{
    return w.s.node[i].c != NULL && w.s.now_ms >= w.stalled_until_ms[i];
}

static void step(void)
{
    struct sim *s = &w.s;

    s->now_ms += STEP_MS;
    for (unsigned i = 0; i < MEMBERS; i++) {
        struct memdisk *d = &s->node[i].disk;

        d->now_ms = s->now_ms;
        d->extra_ms = (int)random_below(800);
        d->paused = !runs(i);
        if (runs(i) && s->now_ms >= w.tick_ms[i]) {
            w.tick_ms[i] = s->now_ms + SIM_TICK;
            d->tick(&d->io);
        }
    }
    sw_list_each(l, &s->wire)
    {
        struct sim_msg *m = sw_list_entry(l, struct sim_msg, link);

        m->held = m->due_ms > s->now_ms || (s->node[m->to].c != NULL && !runs(m->to));
    }
    sim_settle(s);
    for (unsigned i = 0; i < MEMBERS; i++) {
        if (w.stall_max_ms > 0 && runs(i) && random_below(20) == 0)
            w.stalled_until_ms[i] = s->now_ms + random_below(w.stall_max_ms);
    }
}

static void pass(unsigned ms)
{
    for (unsigned t = 0; t < ms; t += STEP_MS)
        step();
}

/* Return: the member other than @except that leads, once there is one. */
static unsigned await_leader(unsigned except)
{
    for (unsigned ms = 0; ms < 20000; ms += STEP_MS) {
        for (unsigned i = 0; i < MEMBERS; i++) {
            if (i != except && w.s.node[i].c != NULL && consensus_is_ready(w.s.node[i].c))
                return i;
        }
        step();
    }
    fail_msg("no leader");
    return 0;
}

static unsigned begin(uint64_t seed, unsigned rtt_ms, unsigned max_ms)
{
    memset(&w, 0, sizeof(w));
    election_max_ms = max_ms;
    w.random = seed;
    w.rtt_ms = rtt_ms;
    w.has_tcp_info = true;
    sim_init(&w.s, MEMBERS, 0);
    w.s.tweak = use_manager_timeouts;
    w.s.filter = delay_message;
    w.s.tcp_info = tcp_info;
    for (unsigned i = 0; i < MEMBERS; i++) {
        w.tick_ms[i] = random_below(SIM_TICK);
        w.s.node[i].disk.extra_ms = (int)random_below(800);
    }
    sim_open_all(&w.s);
    (void)await_leader(MEMBERS);
    pass(1000 + random_below(SIM_TICK));
    return await_leader(MEMBERS);
}

static uint64_t term_of(unsigned i)
{
    return w.s.node[i].c->raft.current_term;
}

static int compare(const void *a, const void *b)
{
    return *(const int *)a - *(const int *)b;
}

/* Return: the longest time from @fault() to the next leader. */
static int failover_ms(unsigned rtt_ms, void (*fault)(unsigned leader))
{
    int ms[SEEDS];

    for (unsigned seed = 0; seed < SEEDS; seed++) {
        unsigned leader = begin(seed, rtt_ms, 4000);
        uint64_t start = w.s.now_ms;
        unsigned delay_ms;
        unsigned next;

        fault(leader);
        next = await_leader(leader);
        ms[seed] = (int)(w.s.now_ms - start);
        assert_int_equal(consensus_failed_leader(w.s.node[next].c, &delay_ms), leader + 1);
        sim_fini(&w.s);
    }
    qsort(ms, SEEDS, sizeof(ms[0]), compare);
    print_message("round trip %u ms: failover in %d to %d ms, median %d\n", rtt_ms, ms[0],
                  ms[SEEDS - 1], ms[SEEDS / 2]);
    return ms[SEEDS - 1];
}

/* The followers find the closed port one after the other. */
static void kill_process(unsigned leader)
{
    unsigned first = 1 + random_below(2);

    sim_crash(&w.s, leader);
    pass(w.rtt_ms + random_below(50));
    consensus_refused(w.s.node[(leader + first) % MEMBERS].c, leader + 1);
    pass(random_below(50));
    consensus_refused(w.s.node[(leader + 3 - first) % MEMBERS].c, leader + 1);
}

static void cut_power(unsigned leader)
{
    sim_isolate(&w.s, leader, true);
    w.silent_since_ms[leader] = w.s.now_ms;
}

static void hang(unsigned leader)
{
    w.stalled_until_ms[leader] = UINT64_MAX;
}

static void killed_leader_is_replaced_at_once(void **state)
{
    (void)state;
    assert_in_range(failover_ms(0, kill_process), 0, 400);
    assert_in_range(failover_ms(200, kill_process), 0, 1600);
}

static void leader_on_a_silent_machine_is_replaced_before_the_timeout(void **state)
{
    (void)state;
    assert_in_range(failover_ms(0, cut_power), 300, 600);
}

static void hung_leader_is_replaced_after_two_timeouts(void **state)
{
    (void)state;
    assert_in_range(failover_ms(0, hang), 1500, 2500);
}

static void one_mistaken_follower_causes_no_election(void **state)
{
    unsigned leader = begin(1, 0, 4000);
    uint64_t term = term_of(leader);

    (void)state;
    for (unsigned i = 0; i < 50; i++) {
        consensus_refused(w.s.node[(leader + 1) % MEMBERS].c, leader + 1);
        pass(130);
    }
    assert_int_equal(term_of(await_leader(MEMBERS)), term);
    sim_fini(&w.s);
}

/* The stalls grow to @stall_max_ms within 20 s and go on for a minute. Return: the number of seeds
 * in which the term changed. */
static unsigned elections(unsigned rtt_ms, unsigned stall_max_ms, unsigned max_ms,
                          bool has_tcp_info)
{
    unsigned n = 0;

    for (unsigned seed = 0; seed < SEEDS; seed++) {
        uint64_t term = term_of(begin(seed, rtt_ms, max_ms));

        w.has_tcp_info = has_tcp_info;
        for (unsigned i = 1; i <= 80; i++) {
            w.stall_max_ms = stall_max_ms * SW_MIN(i, 20u) / 20;
            pass(1000);
        }
        n += term_of(await_leader(MEMBERS)) != term;
        sim_fini(&w.s);
    }
    return n;
}

static void no_election_with_a_round_trip_of_200_ms(void **state)
{
    (void)state;
    assert_int_equal(elections(200, 300, 4000, true), 0);
}

static void no_election_with_long_scheduling_delays(void **state)
{
    (void)state;
    assert_true(elections(0, 1500, 0, true) > SEEDS / 2); /* with a fixed timeout */
    assert_int_equal(elections(0, 1500, 4000, true), 0);
    assert_int_equal(elections(200, 1500, 4000, false), 0);
}

static void sudden_stall_of_the_leader_causes_no_election(void **state)
{
    (void)state;
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        unsigned leader = begin(seed, 0, 4000);
        uint64_t term = term_of(leader);
        struct consensus_status st;

        w.stalled_until_ms[leader] = w.s.now_ms + 1400;
        pass(3000);
        assert_int_equal(term_of(await_leader(MEMBERS)), term);
        consensus_status(w.s.node[leader].c, &st);
        assert_in_range(st.election_ms, 3000, 4000);
        if (seed == 0) {
            pass(120000);
            consensus_status(w.s.node[leader].c, &st);
            assert_in_range(st.election_ms, 800, 900);
        }
        sim_fini(&w.s);
    }
}

static void ignore_done(void *arg, int status, uint64_t index, int result)
{
    (void)arg;
    (void)status;
    (void)index;
    (void)result;
}

static void leader_that_handed_over_has_not_failed(void **state)
{
    unsigned leader = begin(1, 0, 4000);
    unsigned next = (leader + 1) % MEMBERS;
    struct sw_err err;
    unsigned delay_ms;

    (void)state;
    assert_int_equal(consensus_transfer(w.s.node[leader].c, next + 1, ignore_done, NULL, &err), 0);
    while (term_of(next) == term_of(leader) && w.s.now_ms < 20000)
        step();
    sim_crash(&w.s, leader);
    assert_int_equal(await_leader(leader), next);
    assert_int_equal(consensus_failed_leader(w.s.node[next].c, &delay_ms), 0);
    sim_fini(&w.s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(killed_leader_is_replaced_at_once),
        cmocka_unit_test(leader_on_a_silent_machine_is_replaced_before_the_timeout),
        cmocka_unit_test(hung_leader_is_replaced_after_two_timeouts),
        cmocka_unit_test(one_mistaken_follower_causes_no_election),
        cmocka_unit_test(no_election_with_a_round_trip_of_200_ms),
        cmocka_unit_test(no_election_with_long_scheduling_delays),
        cmocka_unit_test(sudden_stall_of_the_leader_causes_no_election),
        cmocka_unit_test(leader_that_handed_over_has_not_failed),
    };

    sw_log_init("test_failure", getenv("V") != NULL ? SW_LOG_DEBUG : SW_LOG_ERROR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
