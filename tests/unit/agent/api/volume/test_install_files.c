/* SPDX-License-Identifier: Apache-2.0
 * Moving the files of a restored bind mount to their path. */
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/api/backup/install_files.h"
#include "common/io/remove.h"
#include "common/io/run.h"

#define T(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)

static char top[PATH_MAX];
static struct sw_err err;

static void shell(const char *script)
{
    const char *const argv[] = { "sh", "-ec", script, NULL };

    assert_int_equal(
        sw_run(&(struct sw_run_options){ .argv = argv, .input_fd = -1, .timeout_ms = 30000 }, &err),
        0);
}

static int setup(void **state)
{
    char name[] = "/tmp/test_install_files.XXXXXX";

    (void)state;
    assert_non_null(mkdtemp(name));
    assert_int_equal(chdir(name), 0);
    assert_non_null(getcwd(top, sizeof(top)));
    shell("mkdir -p volume/dir; echo rows >volume/dir/table; chmod 750 volume");
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    return chdir("/") < 0 ? -1 : sw_remove_tree(top, &err);
}

static int install(const char *path)
{
    char to[2 * PATH_MAX];

    (void)snprintf(to, sizeof(to), "%s/%s", top, path);
    return install_files("volume", to, &err);
}

static void missing_directories_are_created(void **state)
{
    (void)state;
    assert_int_equal(install("srv//app/"), 0);
    shell("grep -q rows srv/app/dir/table");
}

static void symbolic_link_in_any_component_is_refused(void **state)
{
    (void)state;
    shell("mkdir app other; ln -s ../other app/sub");
    assert_int_equal(install("app/sub"), SW_E_CONFLICT);
    assert_int_equal(install("app/sub/deeper"), SW_E_CONFLICT);
    assert_non_null(strstr(err.msg, "/app/sub is a symbolic link"));
    shell("rmdir other; grep -q rows volume/dir/table");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(missing_directories_are_created),
        T(symbolic_link_in_any_component_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
