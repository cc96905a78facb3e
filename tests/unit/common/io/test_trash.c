/* SPDX-License-Identifier: Apache-2.0
 * Bundles that are removed behind the caller's back. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "common/io/remove.h"
#include "common/io/trash.h"

#define TRASH_MAX 64
#define LEFT_OVER 100 /* more than TRASH_MAX */

struct fixture {
    char dir[64], trash[96];
    struct sw_trash *t;
    struct sw_err err;
};

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));

    *state = f;
    (void)snprintf(f->dir, sizeof(f->dir), "/tmp/swarm-box-trash-XXXXXX");
    if (mkdtemp(f->dir) == NULL)
        return -1;
    (void)snprintf(f->trash, sizeof(f->trash), "%s/trash", f->dir);
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    sw_trash_unref(f->t);
    assert_int_equal(sw_remove_tree(f->dir, &f->err), 0);
    free(f);
    return 0;
}

static void make_bundle(const char *path, int files)
{
    char name[192];

    assert_int_equal(mkdir(path, 0700), 0);
    for (int i = 0; i < files; i++) {
        (void)snprintf(name, sizeof(name), "%s/%d", path, i);
        assert_int_equal(mknod(name, S_IFREG | 0600, 0), 0);
    }
}

static int entries(const char *path)
{
    DIR *d = opendir(path);
    int n = 0;

    assert_non_null(d);
    for (struct dirent *e; (e = readdir(d)) != NULL;)
        n += e->d_name[0] != '.';
    (void)closedir(d);
    return n;
}

static void until_empty(const struct fixture *f)
{
    for (int i = 0; i < 20000 && entries(f->trash) > 0; i++)
        (void)usleep(1000);
    assert_int_equal(entries(f->trash), 0);
}

static void what_is_put_there_is_gone_at_once_and_removed(void **state)
{
    struct fixture *f = *state;
    char path[128];

    (void)snprintf(path, sizeof(path), "%s/bundle", f->dir);
    assert_int_equal(sw_trash_new(&f->t, f->trash, "", TRASH_MAX, &f->err), 0);
    for (int i = 0; i < 20; i++) { /* the thread ends and begins in between */
        make_bundle(path, i);
        assert_int_equal(sw_trash_put(f->t, path), 0);
        assert_int_equal(access(path, F_OK), -1);
        if (i % 5 == 0)
            until_empty(f);
    }
    until_empty(f);
    assert_int_equal(sw_trash_put(f->t, path), 0); /* twice */
}

static void left_overs_are_removed_and_hold_back_the_next(void **state)
{
    struct fixture *f = *state;
    char path[128];
    int taken = 0;

    assert_int_equal(mkdir(f->trash, 0700), 0);
    for (int i = 0; i < LEFT_OVER; i++) {
        (void)snprintf(path, sizeof(path), "%s/%d", f->trash, i);
        make_bundle(path, 20);
    }
    assert_int_equal(sw_trash_new(&f->t, f->trash, "", TRASH_MAX, &f->err), 0);
    for (int i = 0; i < 4 * LEFT_OVER; i++) {
        int r;

        (void)snprintf(path, sizeof(path), "%s/bundle-%d", f->dir, i);
        make_bundle(path, 0);
        r = sw_trash_put(f->t, path);
        assert_true(r == 0 || r == -EBUSY);
        assert_int_equal(access(path, F_OK), r == 0 ? -1 : 0);
        assert_true(entries(f->trash) <= LEFT_OVER); /* new ones only below TRASH_MAX */
        taken += r == 0;
    }
    until_empty(f);
    assert_int_equal(entries(f->dir), 1 + 4 * LEFT_OVER - taken);
}

static void what_waits_at_the_end_is_removed_by_the_next(void **state)
{
    struct fixture *f = *state;
    char path[128];

    assert_int_equal(sw_trash_new(&f->t, f->trash, "", TRASH_MAX, &f->err), 0);
    for (int i = 0; i < 10; i++) {
        (void)snprintf(path, sizeof(path), "%s/bundle-%d", f->dir, i);
        make_bundle(path, 50);
        assert_int_equal(sw_trash_put(f->t, path), 0);
    }
    sw_trash_unref(f->t);
    f->t = NULL;
    assert_int_equal(sw_trash_new(&f->t, f->trash, "", TRASH_MAX, &f->err), 0);
    until_empty(f);
}

static void another_file_system_is_refused(void **state)
{
    struct fixture *f = *state;
    char path[] = "/dev/shm/swarm-box-trash-XXXXXX";
    struct stat here;
    struct stat there;

    if (mkdtemp(path) == NULL)
        skip(); /* needs /dev/shm as a second file system */
    assert_int_equal(sw_trash_new(&f->t, f->trash, "", TRASH_MAX, &f->err), 0);
    assert_int_equal(stat(f->trash, &here), 0);
    assert_int_equal(stat(path, &there), 0);
    if (here.st_dev != there.st_dev) {
        assert_int_equal(sw_trash_put(f->t, path), -EXDEV);
        assert_int_equal(access(path, F_OK), 0);
    }
    (void)rmdir(path);
}

static void only_entries_with_the_prefix_are_removed_and_links_are_not_followed(void **state)
{
    struct fixture *f = *state;
    char kept[128];
    char link[128];
    char path[160];

    (void)snprintf(kept, sizeof(kept), "%s/kept", f->dir);
    (void)snprintf(link, sizeof(link), "%s/link", f->dir);
    (void)snprintf(path, sizeof(path), "%s/.gone-1", f->dir);
    assert_int_equal(mkdir(path, 0700), 0);
    (void)snprintf(path, sizeof(path), "%s/inner", kept);
    assert_int_equal(mkdir(kept, 0700) | mkdir(path, 0700) | symlink(kept, link), 0);
    assert_int_equal(sw_trash_new(&f->t, f->dir, ".gone-", 0, &f->err), 0);
    assert_int_equal(sw_trash_put(f->t, link), 0);
    for (int i = 0; i < 20000 && entries(f->dir) > 1; i++)
        (void)usleep(1000);
    assert_int_equal(entries(f->dir), 1);
    assert_int_equal(access(path, F_OK), 0);
}

#define TRASH_TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TRASH_TEST(what_is_put_there_is_gone_at_once_and_removed),
        TRASH_TEST(left_overs_are_removed_and_hold_back_the_next),
        TRASH_TEST(what_waits_at_the_end_is_removed_by_the_next),
        TRASH_TEST(only_entries_with_the_prefix_are_removed_and_links_are_not_followed),
        TRASH_TEST(another_file_system_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
