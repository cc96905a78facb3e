/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/cluster/worker/files/last_write.h"
#include "common/base/time.h"

static void set_mtime(const char *path, time_t s)
{
    assert_int_equal(
        utimensat(AT_FDCWD, path, (struct timespec[]){ { .tv_sec = s }, { .tv_sec = s } }, 0), 0);
}

static void only_files_and_directories_count_that_a_task_has_modified(void **)
{
    static const char *const all[] = { "data/rows", "data/__pycache__", "data" };
    char top[] = "/tmp/last_write.XXXXXX";
    struct sw_strs paths = { 0 };

    assert_non_null(mkdtemp(top));
    assert_int_equal(chdir(top), 0);
    assert_int_equal(mkdir("data", 0700), 0);
    assert_int_equal(close(creat("data/rows", 0600)), 0);
    set_mtime("data/rows", 200);
    set_mtime("data", 100);
    sw_strs_add(&paths, "data");
    assert_int_equal(last_write_find(&paths, INT64_MAX), 200 * SW_NS_PER_S);

    set_mtime("data", 300); /* as after a deletion */
    assert_int_equal(last_write_find(&paths, INT64_MAX), 300 * SW_NS_PER_S);

    assert_int_equal(chmod("data/rows", 0644), 0);
    assert_int_equal(mkdir("data/__pycache__", 0700), 0);
    assert_int_equal(last_write_find(&paths, INT64_MAX), 200 * SW_NS_PER_S);

    set_mtime("data/rows", time(nullptr) + 3600);
    assert_true(last_write_find(&paths, INT64_MAX) <= sw_now_ns());

    sw_strs_add(&paths, "missing");
    assert_int_equal(last_write_find(&paths, INT64_MAX), LAST_WRITE_UNKNOWN);
    assert_true(last_write_find(&paths, 200 * SW_NS_PER_S) >= 200 * SW_NS_PER_S);
    sw_strs_fini(&paths);
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(remove(all[i]), 0);
    assert_int_equal(rmdir(top), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(
        only_files_and_directories_count_that_a_task_has_modified) };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
