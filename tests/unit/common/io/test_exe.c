/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(executable_is_replaced_if_its_path_has_another_file),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
