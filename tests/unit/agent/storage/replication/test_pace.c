/* SPDX-License-Identifier: Apache-2.0
 * The rate of a resynchronization, on a path that carries a fixed number of KiB per second. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "agent/storage/replication/decision/pace.h"
#include "common/base/macro.h"

#define SECONDS 280

struct result {
    unsigned used_percent;      /* of the path */
    unsigned saturated_percent; /* of the time */
};

static struct result run(struct pace *p, uint64_t path_kib, bool written)
{
    uint64_t copied_kib = 0;
    unsigned saturated = 0;

    for (int i = 0; i < SECONDS; i++) {
        const uint64_t achieved_kib = SW_MIN(p->rate_kib, path_kib);

        copied_kib += achieved_kib;
        saturated += p->rate_kib > path_kib * 3 / 4;
        pace_update(p, achieved_kib, written);
    }
    return (struct result){ (unsigned)(copied_kib * 100 / (path_kib * SECONDS)),
                            saturated * 100 / SECONDS };
}

static const uint64_t paths_kib[] = { 950, 12000, 115000, 320000 };

static void idle_volume_is_copied_as_fast_as_the_path_allows(void **state)
{
    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(paths_kib); i++)
        assert_in_range(
            run(&(struct pace){ .rate_kib = PACE_FIRST_KIB }, paths_kib[i], false).used_percent, 95,
            100);
}

static void volume_that_is_written_leaves_half_of_the_path_most_of_the_time(void **state)
{
    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(paths_kib); i++) {
        const struct result r =
            run(&(struct pace){ .rate_kib = PACE_FIRST_KIB }, paths_kib[i], true);

        assert_in_range(r.used_percent, 45, 65);
        assert_in_range(r.saturated_percent, 1, 16);
    }
}

static void rate_does_not_collapse_if_drbd_always_misses_it(void **state)
{
    struct pace p = { .rate_kib = PACE_FIRST_KIB };
    uint64_t copied_kib = 0;

    (void)state;
    for (int i = 0; i < SECONDS; i++) {
        const uint64_t achieved_kib = SW_MIN(p.rate_kib / 2, 100000u);

        copied_kib += achieved_kib;
        pace_update(&p, achieved_kib, true);
    }
    assert_in_range(copied_kib / SECONDS, 25000, 50000);
}

/* Measured on a busy machine: each doubling gains a little, until the limit is eight times what the path carries. */
static void held_rate_is_half_of_what_was_achieved_however_high_the_limit_was(void **state)
{
    static const uint64_t achieved_kib[] = { 933, 1244, 1604, 2015, 1165 };
    struct pace p = { .rate_kib = PACE_FIRST_KIB };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(achieved_kib); i++)
        pace_update(&p, achieved_kib[i], true);
    assert_int_equal(p.rate_kib, 1007);
}

static void one_slow_interval_does_not_decide_the_held_rate(void **state)
{
    struct pace p = { .rate_kib = 8000 };

    (void)state;
    pace_update(&p, 8000, true);
    pace_update(&p, 500, true);
    assert_int_equal(p.rate_kib, 4000);
}

static void rate_falls_when_writes_begin_and_never_to_zero(void **state)
{
    struct pace p = { .rate_kib = PACE_FIRST_KIB };

    (void)state;
    (void)run(&p, 100000, false);
    for (int i = 0; i < 2; i++)
        pace_update(&p, SW_MIN(p.rate_kib, 100000u), true);
    assert_int_equal(p.rate_kib, 50000);
    for (int i = 0; i < 100; i++)
        pace_update(&p, 0, true);
    assert_int_equal(p.rate_kib, PACE_MIN_KIB);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(idle_volume_is_copied_as_fast_as_the_path_allows),
        cmocka_unit_test(volume_that_is_written_leaves_half_of_the_path_most_of_the_time),
        cmocka_unit_test(rate_does_not_collapse_if_drbd_always_misses_it),
        cmocka_unit_test(held_rate_is_half_of_what_was_achieved_however_high_the_limit_was),
        cmocka_unit_test(one_slow_interval_does_not_decide_the_held_rate),
        cmocka_unit_test(rate_falls_when_writes_begin_and_never_to_zero),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
