/* SPDX-License-Identifier: Apache-2.0
 * docker diff, on hand-made layers in the format of overlayfs. Creating whiteouts needs root. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/container/changes.h"
#include "agent/image/disk.h"
#include "common/base/macro.h"

static char dir[] = "/tmp/swarm-test-changes-XXXXXX";

/* "low/etc/" makes a directory, "top/-gone" a whiteout, and anything else a file. All get the same
 * modification time. */
static void make(const char *name)
{
    const struct timespec old[2] = { { 1000, 0 }, { 1000, 0 } };
    const char *gone = strstr(name, "/-");
    char path[256];
    FILE *f;

    (void)snprintf(path, sizeof(path), "%s/%s", dir, name);
    if (gone != NULL) {
        (void)snprintf(path, sizeof(path), "%s/%.*s/%s", dir, (int)(gone - name), name, gone + 2);
        assert_int_equal(mknod(path, S_IFCHR | 0600, makedev(0, 0)), 0);
    } else if (name[strlen(name) - 1] == '/') {
        assert_int_equal(mkdir(path, 0755), 0);
    } else {
        f = fopen(path, "w");
        assert_non_null(f);
        assert_int_equal(fclose(f), 0);
    }
    assert_int_equal(utimensat(0, path, old, AT_SYMLINK_NOFOLLOW), 0);
}

static void age(const char *name)
{
    const struct timespec old[2] = { { 1000, 0 }, { 1000, 0 } };
    char path[256];

    (void)snprintf(path, sizeof(path), "%s/%s", dir, name);
    assert_int_equal(utimensat(0, path, old, 0), 0);
}

static void every_kind_of_change_is_found(void **state)
{
    static const char *const files[] = {
        "low/",      "low/etc/",   "low/etc/a",    "low/etc/b",     "low/bin/",
        "low/bin/x", "low/usr/",   "low/usr/lib/", "low/usr/lib/f", "mid/",
        "mid/etc/",  "mid/etc/-b", "mid/bin/",     "top/",          "top/etc/",
        "top/etc/a", "top/etc/b",  "top/bin/",     "top/bin/-x",    "top/new/",
        "top/new/n", "top/usr/",   "top/usr/lib/", "top/usr/lib/f", "top/-never",
    };
    /* The image itself deleted b, so it counts as added. usr and usr/lib are only the parents of
     * f. */
    static const struct {
        const char *path;
        enum change_kind kind;
    } want[] = {
        { "/bin", CHANGE_MODIFIED }, { "/bin/x", CHANGE_DELETED },
        { "/etc", CHANGE_MODIFIED }, { "/etc/a", CHANGE_MODIFIED },
        { "/etc/b", CHANGE_ADDED },  { "/new", CHANGE_ADDED },
        { "/new/n", CHANGE_ADDED },  { "/usr/lib/f", CHANGE_MODIFIED },
    };
    static const char *const folders[] = { "low/usr", "low/usr/lib", "low/etc", "low/bin",
                                           "mid/etc", "mid/bin",     "top/usr", "top/usr/lib",
                                           "top/etc", "top/bin" };
    char low[64];
    char mid[64];
    char top[64];
    const char *const lower[] = { low, mid, NULL };
    struct changes c;
    struct sw_err err;

    (void)state;
    assert_non_null(mkdtemp(dir));
    for (size_t i = 0; i < SW_ARRAY_LEN(files); i++)
        make(files[i]);
    for (size_t i = 0; i < SW_ARRAY_LEN(folders); i++)
        age(folders[i]);
    (void)snprintf(low, sizeof(low), "%s/low", dir);
    (void)snprintf(mid, sizeof(mid), "%s/mid", dir);
    (void)snprintf(top, sizeof(top), "%s/top", dir);
    assert_int_equal(changes_find(&c, lower, top, &err), 0);
    for (size_t i = 0; i < SW_MIN(c.n, SW_ARRAY_LEN(want)); i++) {
        assert_string_equal(c.list[i].path, want[i].path);
        assert_int_equal(c.list[i].kind, want[i].kind);
    }
    assert_int_equal(c.n, SW_ARRAY_LEN(want));
    changes_fini(&c);

    assert_int_equal(changes_find(&c, lower, "/nosuch", &err), 0); /* never started */
    assert_int_equal(c.n, 0);
    assert_int_equal(disk_remove_tree(dir, &err), 0);
}

static void layer_that_refers_to_a_lower_layer_is_refused(void **state)
{
    static const char *const cases[][2] = { { "top/a/file", "trusted.overlay.metacopy" },
                                            { "top/a/dir", "trusted.overlay.redirect" } };
    struct sw_err err;
    char path[256];
    int top;
    int list;

    (void)state;
    (void)strcpy(dir + strlen(dir) - 6, "XXXXXX");
    assert_non_null(mkdtemp(dir));
    make("top/");
    make("top/a/");
    make("top/a/dir/");
    make("top/a/file");
    (void)snprintf(path, sizeof(path), "%s/top", dir);
    top = open(path, O_RDONLY | O_DIRECTORY);
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        (void)snprintf(path, sizeof(path), "%s/%s", dir, cases[i][0]);
        assert_int_equal(setxattr(path, cases[i][1], "", 0, 0), 0);
        assert_int_equal(lseek(top, 0, SEEK_SET), 0);
        assert_int_equal(changes_opaque(top, &err), SW_E_CONFLICT);
        assert_int_equal(removexattr(path, cases[i][1]), 0);
    }
    assert_int_equal(lseek(top, 0, SEEK_SET), 0);
    list = changes_opaque(top, &err);
    assert_true(list >= 0);
    (void)close(list);
    (void)close(top);
    assert_int_equal(disk_remove_tree(dir, &err), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_kind_of_change_is_found),
        cmocka_unit_test(layer_that_refers_to_a_lower_layer_is_refused),
    };

    if (geteuid() != 0) {
        puts("skipped: whiteouts need root");
        return 77;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
