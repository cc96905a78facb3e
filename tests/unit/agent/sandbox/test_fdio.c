/* SPDX-License-Identifier: Apache-2.0
 * Tests the lifetime of a descriptor that is closed before its struct fdio is freed. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/sandbox/fdio.h"
#include "tests/lib/test_heap.h"

static void count_bytes(struct fdio *io, const uint8_t *p, size_t len, void *total)
{
    (void)io;
    (void)p;
    *(size_t *)total += len;
}

static void freeing_a_closed_pipe_does_not_affect_the_next_user_of_its_number(void **state)
{
    size_t received = 0;
    const struct fdio_events events = { .data = count_bytes, .arg = &received };
    struct fdio *writer, *reader;
    int first[2], second[2];
    struct test_heap heap;
    struct sw_err err;
    uv_loop_t loop;

    (void)state;
    test_heap_init(&heap);
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(pipe(first), 0);
    assert_int_equal(pipe(second), 0);
    assert_int_equal(fdio_new(&writer, &loop, first[1], false, &events, &err), 0);
    fdio_shutdown(writer);
    assert_int_equal(fcntl(second[0], F_DUPFD, first[1]), first[1]);
    assert_int_equal(fdio_new(&reader, &loop, first[1], true, &events, &err), 0);
    (void)uv_run(&loop, UV_RUN_NOWAIT);

    fdio_free(writer);
    assert_int_equal(write(second[1], "abc", 3), 3);
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    assert_int_equal(received, 3);

    /* This one is freed before libuv has finished closing its handle. */
    assert_int_equal(fdio_new(&writer, &loop, second[1], false, &events, &err), 0);
    fdio_shutdown(writer);
    fdio_free(writer);
    fdio_free(reader);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    close(first[0]);
    close(second[0]);
    test_heap_check(&heap);
    test_heap_fini(&heap);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(freeing_a_closed_pipe_does_not_affect_the_next_user_of_its_number),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
