/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/base/map.h"
#include "tests/lib/test_heap.h"

static void *refuse(void *p, size_t size)
{
    (void)p;
    (void)size;
    return NULL;
}

static const struct sw_allocator exhausted = { refuse, refuse, free };

/* Run @call in a child process whose allocations all fail. */
#define assert_ends_process(call)                                                                  \
    do {                                                                                           \
        int output;                                                                                \
        pid_t pid = start_child(&output);                                                          \
        if (pid == 0) {                                                                            \
            (void)(call);                                                                          \
            _exit(0);                                                                              \
        }                                                                                          \
        assert_out_of_memory(pid, output);                                                         \
    } while (0)

static pid_t start_child(int *output)
{
    int fds[2];
    pid_t pid;

    assert_int_equal(pipe(fds), 0);
    pid = fork();
    if (pid == 0) {
        dup2(fds[1], STDERR_FILENO);
        sw_allocator_set(&exhausted);
    }
    close(fds[1]);
    *output = fds[0];
    return pid;
}

static void assert_out_of_memory(pid_t pid, int output)
{
    char text[100] = "";
    int status;

    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, W_EXITCODE(1, 0));
    assert_true(read(output, text, sizeof(text) - 1) > 0);
    assert_string_equal(text, "test_alloc: out of memory\n");
    close(output);
}

static void failed_small_allocation_ends_the_process_with_a_message(void **state)
{
    struct sw_map map = { 0 };

    assert_ends_process(sw_malloc(1));
    assert_ends_process(sw_calloc(1, 1));
    assert_ends_process(sw_realloc(NULL, 1));
    assert_ends_process(sw_strdup("a"));
    assert_ends_process(sw_strndup("a", 1));
    assert_ends_process(sw_memdup("a", 1));
    assert_ends_process(sw_asprintf("%300d", 1));
    assert_ends_process(sw_map_set(&map, 1, state));
    assert_ends_process(sw_strmap_set(&map, "a", state));
}

static void try_functions_return_null(void **state)
{
    (void)state;
    assert_null(sw_try_calloc(SIZE_MAX / 2 + 1, 2));
    sw_allocator_set(&exhausted);
    assert_null(sw_try_malloc(1));
    assert_null(sw_try_calloc(1, 1));
    assert_null(sw_try_realloc(NULL, 1));
    assert_null(sw_try_strdup("a"));
    assert_null(sw_try_memdup("a", 1));
    assert_null(sw_try_asprintf("%300d", 1));
    sw_allocator_set(NULL);
}

static void *allocate_and_free(void *arg)
{
    for (int i = 0; i < 100000; i++)
        sw_free(sw_malloc(8));
    return arg;
}

static void test_heap_counts_the_allocations_of_all_threads(void **state)
{
    struct test_heap heap;
    pthread_t thread;

    (void)state;
    test_heap_init(&heap);
    assert_int_equal(pthread_create(&thread, NULL, allocate_and_free, NULL), 0);
    (void)allocate_and_free(NULL);
    assert_int_equal(pthread_join(thread, NULL), 0);
    test_heap_fini(&heap);
    assert_int_equal(heap.total, 200000);
    assert_int_equal(heap.live, 0);
    assert_int_equal(heap.bytes, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(failed_small_allocation_ends_the_process_with_a_message),
        cmocka_unit_test(try_functions_return_null),
        cmocka_unit_test(test_heap_counts_the_allocations_of_all_threads),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
