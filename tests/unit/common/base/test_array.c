/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "common/base/array.h"
#include "tests/lib/test_heap.h"

static struct test_heap heap;

static int setup(void **)
{
    test_heap_init(&heap);
    return 0;
}

static int teardown(void **)
{
    test_heap_check(&heap);
    test_heap_fini(&heap);
    return 0;
}

static void grow_keeps_the_elements_and_allocates_no_more_than_asked(void **)
{
    SW_CLEANUP(sw_free_ptr) uint32_t *v = nullptr;

    sw_array_grow(v, 0, 1);
    v[0] = 7;
    sw_array_grow(v, 1, 2);
    assert_int_equal(v[0], 7);
    assert_int_equal(heap.bytes, 12);
}

static void reserve_doubles_a_full_array(void **)
{
    SW_CLEANUP(sw_free_ptr) uint32_t *v = nullptr;
    size_t capacity = 0;

    for (uint32_t n = 0; n < 1000; n++) {
        sw_array_reserve(v, n, capacity);
        v[n] = n;
    }
    for (uint32_t n = 0; n < 1000; n++)
        assert_int_equal(v[n], n);
    assert_int_equal(capacity, 1024);
    assert_int_equal(heap.bytes, 4096);
    assert_int_equal(heap.total, 9); /* 4, 8, ... 1024 */
}

static void failed_allocation_changes_nothing(void **)
{
    SW_CLEANUP(sw_free_ptr) uint32_t *v = nullptr;
    size_t capacity = 0;

    assert_true(sw_array_try_reserve(v, 0u, capacity));
    v[3] = 7;
    test_heap_fail_nth(&heap, 1);
    assert_false(sw_array_try_reserve(v, 4u, capacity));
    test_heap_fail_nth(&heap, 1);
    assert_false(sw_array_try_grow(v, 4, 1));
    assert_int_equal(capacity, 4);
    assert_int_equal(v[3], 7);
    assert_true(sw_array_try_grow(v, 4, 1));
    assert_int_equal(heap.bytes, 20);
}

/* Without the checks, each of these would wrap around to a small size, and succeed. */
static void overflow_is_a_failure(void **)
{
    uint64_t *v = nullptr;
    size_t capacity = SIZE_MAX / 16 + 1;
    uint8_t narrow = 128;

    assert_false(sw_array_try_grow(v, SIZE_MAX, 2));
    assert_false(sw_array_try_grow(v, SIZE_MAX / 8, 2));
    assert_false(sw_array_try_reserve(v, SIZE_MAX / 16 + 1, capacity));
    assert_false(sw_array_try_reserve(v, 128, narrow));
    assert_int_equal(narrow, 128);
    assert_int_equal(heap.total, 0);
}

static void overflow_ends_the_process_unless_it_was_a_try(void **)
{
    for (int reserves = 0; reserves < 2; reserves++) {
        const pid_t pid = fork();
        uint64_t *v = nullptr;
        uint8_t capacity = 128;
        int status;

        assert_true(pid >= 0);
        if (pid == 0) {
            (void)close(STDERR_FILENO);
            if (reserves)
                sw_array_reserve(v, 128, capacity);
            else
                sw_array_grow(v, SIZE_MAX / 8, 2);
            _exit(0);
        }
        assert_int_equal(waitpid(pid, &status, 0), pid);
        assert_true(WIFEXITED(status));
        assert_int_equal(WEXITSTATUS(status), 1);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(grow_keeps_the_elements_and_allocates_no_more_than_asked),
        TEST(reserve_doubles_a_full_array),
        TEST(failed_allocation_changes_nothing),
        TEST(overflow_is_a_failure),
        TEST(overflow_ends_the_process_unless_it_was_a_try),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
