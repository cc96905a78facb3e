/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

#include "common/io/exe.h"

static void executable_is_replaced_if_its_path_has_another_file(void **state)
{
    char path[] = "/tmp/swarm-exe-XXXXXX";
    int fd = mkstemp(path);

    (void)state;
    assert_true(fd >= 0);
    (void)close(fd);
    assert_false(sw_exe_is_replaced(getpid(), "/proc/self/exe"));
    assert_true(sw_exe_is_replaced(getpid(), path));
    assert_int_equal(unlink(path), 0);
    assert_false(sw_exe_is_replaced(getpid(), path)); /* the path no longer exists */
}

static bool counts_when_deleted(int protection)
{
    char path[] = "swarm-lib-XXXXXX.so.1"; /* /tmp may be mounted with noexec */
    int fd = mkstemps(path, 5);
    void *mapping = mmap(NULL, 1, protection, MAP_PRIVATE, fd, 0);
    bool counts;

    assert_ptr_not_equal(mapping, MAP_FAILED);
    assert_false(sw_exe_has_deleted_library(getpid()));
    assert_int_equal(unlink(path), 0);
    counts = sw_exe_has_deleted_library(getpid());
    (void)munmap(mapping, 1);
    (void)close(fd);
    return counts;
}

static void deleted_library_counts_only_if_its_code_is_mapped(void **state)
{
    (void)state;
    assert_true(counts_when_deleted(PROT_READ | PROT_EXEC));
    assert_false(counts_when_deleted(PROT_READ));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(executable_is_replaced_if_its_path_has_another_file),
        cmocka_unit_test(deleted_library_counts_only_if_its_code_is_mapped),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
