/* SPDX-License-Identifier: Apache-2.0 */
#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "agent/base/problem/problem.h"
#include "agent/storage/replication/kernels.h"

#define DRBD  "kernel/drivers/block/drbd/drbd.ko.zst: kernel/lib/lru_cache.ko.zst\n"
#define OTHER "kernel/drivers/block/nbd.ko.zst:\n"

static char root[64];

/* @text: NULL for a directory. */
static void put(const char *prefix, const char *release, const char *suffix, const char *text)
{
    char path[256];
    FILE *file;

    (void)snprintf(path, sizeof(path), "%s%s%s%s", root, prefix, release, suffix);
    if (text == NULL) {
        assert_int_equal(mkdir(path, 0700), 0);
        return;
    }
    file = fopen(path, "w");
    assert_non_null(file);
    (void)fputs(text, file);
    assert_int_equal(fclose(file), 0);
}

static void add_modules(const char *release, const char *loadable, const char *built_in)
{
    put("/lib/modules/", release, "", NULL);
    put("/lib/modules/", release, "/modules.dep", loadable);
    put("/lib/modules/", release, "/modules.builtin", built_in);
}

static void install(const char *release, const char *loadable, const char *built_in)
{
    add_modules(release, loadable, built_in);
    put("/boot/vmlinuz-", release, "", "");
}

static int setup(void **state)
{
    (void)state;
    strcpy(root, "/tmp/test_kernels.XXXXXX");
    assert_non_null(mkdtemp(root));
    put("/boot", "", "", NULL);
    put("/lib", "", "", NULL);
    put("/lib/modules", "", "", NULL);
    return 0;
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *at)
{
    (void)st;
    (void)type;
    (void)at;
    return remove(path);
}

static int teardown(void **state)
{
    (void)state;
    problem_reset();
    return nftw(root, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

static void assert_lacking(const char *expected)
{
    const struct kernel_release found = kernels_newest_without_drbd(root);

    assert_string_equal(found.name, expected);
}

static void only_the_newest_installed_kernel_counts(void **state)
{
    (void)state;
    assert_lacking("");
    install("6.8.0-9-test", OTHER DRBD, "");
    add_modules("6.8.0-200-test", OTHER, "");
    assert_lacking("");
    install("6.8.0-10-test", OTHER, "");
    assert_lacking("6.8.0-10-test");
    install("6.11.0-1-test", OTHER, "kernel/drivers/block/drbd/drbd.ko\n");
    assert_lacking("");
}

static void only_a_node_with_a_copy_has_the_problem(void **state)
{
    const struct kernel_release lacking = { "6.8.0-10-test" };

    (void)state;
    kernels_update_problem(&lacking, true);
    assert_true(problem_is_set("drbd-module", 0));
    kernels_update_problem(&lacking, false);
    assert_false(problem_is_set("drbd-module", 0));
    kernels_update_problem(&(struct kernel_release){ "" }, true);
    assert_false(problem_is_set("drbd-module", 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_the_newest_installed_kernel_counts, setup, teardown),
        cmocka_unit_test_setup_teardown(only_a_node_with_a_copy_has_the_problem, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
