/* SPDX-License-Identifier: Apache-2.0
 * What a machine uses, from the texts of /proc. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "agent/cluster/session/usage.h"

static void cpu_time_is_compared_with_the_sample_before(void **state)
{
    struct usage u = { 0 };

    (void)state;
    assert_int_equal(usage_cpu(&u, "cpu  100 0 100 800 0 0 0 0 0 0\ncpu0 1", 4), 0);
    /* 400 ticks later, 100 of them busy: a quarter of four CPUs */
    assert_int_equal(usage_cpu(&u, "cpu  150 0 150 1100 0 0 0 0 0 0\n", 4), 1000000000);
    /* waiting for disks and stolen time is not use */
    assert_int_equal(usage_cpu(&u, "cpu  150 0 150 1100 50 0 0 50 0 0\n", 4), 0);
    /* counters that went back (a suspended machine) give no nonsense */
    assert_int_equal(usage_cpu(&u, "cpu  1 0 1 1 0 0 0 0 0 0\n", 4), 0);
}

static void memory_in_use_is_what_is_not_available(void **state)
{
    (void)state;
    assert_int_equal(usage_memory("MemTotal:  1000 kB\nMemFree: 1 kB\nMemAvailable:  400 kB\n"),
                     600 * 1024);
}

static void malformed_texts_are_no_use(void **state)
{
    struct usage u = { 0 };

    (void)state;
    assert_int_equal(usage_cpu(&u, "", 4), 0);
    assert_int_equal(usage_cpu(&u, "cpu 1 2 3", 4), 0);
    assert_int_equal(usage_memory(""), 0);
    assert_int_equal(usage_memory("MemTotal: 10 kB\n"), 0);
    assert_int_equal(usage_memory("MemTotal: 10 kB\nMemAvailable: 11 kB\n"), 0);
}

static void this_machine_uses_memory(void **state)
{
    struct usage u = { 0 };
    int64_t cpu;
    int64_t memory;

    (void)state;
    usage_sample(&u, &cpu, &memory);
    assert_int_equal(cpu, 0);
    assert_true(memory > 0);
    assert_true(u.total > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(cpu_time_is_compared_with_the_sample_before),
        cmocka_unit_test(memory_in_use_is_what_is_not_available),
        cmocka_unit_test(malformed_texts_are_no_use),
        cmocka_unit_test(this_machine_uses_memory),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
