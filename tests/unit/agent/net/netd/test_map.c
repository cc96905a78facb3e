/* SPDX-License-Identifier: Apache-2.0
 * test_map.c - the persistent map that workers read. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/net/netd/packet/map.h"
#include "common/base/map.h"
#include "tests/lib/test_heap.h"

#define KEYS 500

static struct test_heap heap;

static int setup(void **state)
{
    (void)state;
    test_heap_init(&heap);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    test_heap_check(&heap);
    test_heap_fini(&heap);
    return 0;
}

/* A map and what it should contain. */
struct model {
    struct vtep_map map;
    uint64_t values[KEYS];
};

static void add_up(void *sum, uint64_t value)
{
    *(uint64_t *)sum += value;
}

static void expect_content(const struct model *m)
{
    uint64_t expected = 0;
    uint64_t sum = 0;

    for (uint64_t key = 0; key < KEYS; key++) {
        size_t it = 0;

        assert_int_equal(vtep_map_next(&m->map, key, &it), m->values[key]);
        assert_int_equal(vtep_map_next(&m->map, key, &it), 0);
        expected += m->values[key];
    }
    vtep_map_each(&m->map, add_up, &sum);
    assert_int_equal(sum, expected);
}

static void shared_copy_is_unaffected_by_changes_and_allocation_failures(void **state)
{
    struct model current = { 0 };
    struct model copy = { 0 };

    (void)state;
    for (uint64_t step = 1; step <= 20000; step++) {
        uint64_t key = sw_hash_u64(step) % KEYS;
        uint64_t old = current.values[key];
        int r;

        test_heap_fail_nth(&heap, step % 7 == 0 ? 1 + step % 4 : 0);
        r = old != 0 ? vtep_map_remove(&current.map, key, old)
                     : vtep_map_add(&current.map, key, step);
        if (r == 0)
            current.values[key] = old != 0 ? 0 : step;
        if (step % 50 != 0)
            continue;
        expect_content(&copy);
        vtep_map_clear(&copy.map);
        copy = current;
        copy.map = vtep_map_share(&current.map);
    }
    assert_true(heap.failures > 0);
    vtep_map_clear(&current.map);
    expect_content(&copy);
    vtep_map_clear(&copy.map);
}

static void change_of_a_large_shared_map_copies_one_path(void **state)
{
    struct vtep_map map = { 0 };
    struct vtep_map copy;
    size_t bytes;

    (void)state;
    for (uint64_t key = 0; key < 50000; key++)
        assert_int_equal(vtep_map_add(&map, key, 1), 0);
    bytes = heap.bytes;
    copy = vtep_map_share(&map);
    assert_int_equal(vtep_map_add(&map, 50000, 1), 0);
    assert_in_range(heap.bytes - bytes, 1, 1500);
    vtep_map_clear(&map);
    vtep_map_clear(&copy);
}

static void values_of_one_key_come_latest_first(void **state)
{
    struct vtep_map map = { 0 };
    size_t it = 0;

    (void)state;
    for (uint64_t value = 1; value <= 30; value++)
        assert_int_equal(vtep_map_add(&map, 5, value), 0);
    assert_int_equal(vtep_map_remove(&map, 5, 30), 0);
    assert_int_equal(vtep_map_remove(&map, 6, 29), 0);
    for (uint64_t value = 30; value-- > 0;)
        assert_int_equal(vtep_map_next(&map, 5, &it), value);
    vtep_map_clear(&map);
}

#define T(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(shared_copy_is_unaffected_by_changes_and_allocation_failures),
        T(change_of_a_large_shared_map_copies_one_path),
        T(values_of_one_key_come_latest_first),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
