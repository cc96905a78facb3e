/* SPDX-License-Identifier: Apache-2.0
 * A prune or measurement that fails to start leaks nothing and does not block the next one. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/volume/volume.h"
#include "common/io/remove.h"
#include "tests/lib/test_heap.h"

#define THREADLESS 4 /* allocations before the thread starts; the test heap is not thread-safe */

static bool no_users(void *arg, const char *name, void (*seen)(void *seen_arg, const char *id),
                     void *seen_arg)
{
    (void)arg;
    (void)name;
    (void)seen;
    (void)seen_arg;
    return true;
}

static void on_done(void *arg, const struct volume_size *v, size_t n)
{
    assert_int_equal(n, 1);
    assert_string_equal(v[0].name, "data");
    ++*(unsigned *)arg;
}

static void failed_start_does_not_block_the_next_job(void **state)
{
    int (*const begin[])(struct volumes *, bool (*)(void *, const struct volume *), volumes_done *,
                         void *, struct sw_err *) = { volumes_measure, volumes_prune };
    const struct volume_wish wish = { .name = "data" };
    char dir[] = "/tmp/swarm-measure-XXXXXX";
    struct volumes_options o = { .dir = dir, .users = no_users };
    const struct volume *v;
    struct test_heap heap;
    struct volumes *all;
    unsigned answers = 0;
    struct sw_err err;
    uv_loop_t loop;

    (void)state;
    assert_non_null(mkdtemp(dir));
    assert_int_equal(uv_loop_init(&loop), 0);
    o.loop = &loop;
    assert_int_equal(volumes_new(&all, &o, &err), 0);
    assert_int_equal(volume_create(all, &wish, &v, &err), 0);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    for (unsigned i = 0; i < 2; i++) {
        for (size_t nth = 1; nth <= THREADLESS; nth++) {
            test_heap_init(&heap);
            test_heap_fail_nth(&heap, nth);
            assert_int_equal(begin[i](all, NULL, on_done, &answers, &err), -ENOMEM);
            test_heap_check(&heap);
            test_heap_fini(&heap);
        }
        assert_int_equal(begin[i](all, NULL, on_done, &answers, &err), 0);
        (void)uv_run(&loop, UV_RUN_DEFAULT);
        assert_int_equal(answers, i + 1);
    }
    volumes_free(all);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    assert_int_equal(sw_remove_tree(dir, &err), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(failed_start_does_not_block_the_next_job),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
