/* SPDX-License-Identifier: Apache-2.0
 * Moving the files of a restored bind mount to their path. */
#include <limits.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/api/backup/install_files.h"
#include "agent/volume/copy/local.h"
#include "common/io/remove.h"
#include "common/io/run.h"

#define T(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)

static char top[PATH_MAX];
static struct sw_err err;
static uint64_t available_bytes;

struct local_copy_room __wrap_local_copy_room(const char *path);
struct local_copy_room __wrap_local_copy_room(const char *path)
{
    (void)path;
    return (struct local_copy_room){ .available_bytes = available_bytes };
}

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
    available_bytes = 1 << 30;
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

static void only_a_directory_inside_the_volume_is_excluded(void **state)
{
    (void)state;
    shell("mkdir -p other/sub; ln -s ../other volume/link");
    assert_int_equal(install_exclude("volume", "../other", &err), SW_E_INVALID);
    assert_int_equal(install_exclude("volume", "", &err), SW_E_INVALID);
    assert_int_equal(install_exclude("volume", "link", &err), 0);
    assert_int_equal(install_exclude("volume", "link/sub", &err), 0);
    assert_int_equal(install_exclude("volume", "absent/sub", &err), 0);
    assert_int_equal(install_exclude("volume", "dir", &err), 0);
    shell("test -d volume/link/sub; test ! -e volume/dir");
}

/* With lost+found in the target, the rename fails as it does for a mount point. */
static void prepare_copy(void)
{
    shell("mkdir -p disk/lost+found volume/lost+found; yes | head -c 100000 >volume/large");
}

static void copy_without_room_is_not_begun(void **state)
{
    (void)state;
    prepare_copy();
    available_bytes = 1;
    assert_int_equal(install("disk"), SW_E_CONFLICT);
    assert_non_null(strstr(err.msg, "has no room"));
    shell("test $(ls -A disk) = lost+found");
}

static void failed_copy_leaves_no_files_and_can_be_repeated(void **state)
{
    struct rlimit limit;
    int r;

    (void)state;
    prepare_copy();
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &limit), 0);
    (void)signal(SIGXFSZ, SIG_IGN);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){ 50000, limit.rlim_max }), 0);
    r = install("disk");
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &limit), 0);
    assert_int_equal(r, SW_E_CONFLICT);
    shell("test \"$(ls -A disk)\" = lost+found");
    assert_int_equal(install("disk"), 0);
    shell("diff -r volume disk; test \"$(stat -c '%a %y' disk)\" = \"$(stat -c '%a %y' volume)\"");
}

static void interrupted_copy_is_replaced(void **state)
{
    (void)state;
    prepare_copy();
    shell("mkdir disk/.swarm-partial-restore; echo y >disk/.swarm-partial-restore/large");
    assert_int_equal(install("disk"), 0);
    shell("diff -r volume disk");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(missing_directories_are_created), T(symbolic_link_in_any_component_is_refused),
        T(copy_without_room_is_not_begun),  T(failed_copy_leaves_no_files_and_can_be_repeated),
        T(interrupted_copy_is_replaced),    T(only_a_directory_inside_the_volume_is_excluded),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
