/* SPDX-License-Identifier: Apache-2.0
 * Replaces the files in a plain directory. Each child process is one step, and a crash makes all further ones fail. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/storage/replication/drbd/replace.h"
#include "common/base/alloc.h"
#include "common/io/file.h"
#include "common/io/remove.h"
#include "common/io/run.h"

#define NEVER 1000

static const struct drbd_device device = { .run_dir = "." };
static struct {
    char dir[64];
    int steps_left;
    bool unsynced; /* a power cut would lose copied data */
    unsigned free_blocks, inodes;
    struct volume_marker marker;
    struct sw_err err;
} t;

static void put(const char *dir, const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", dir, name);

    assert_int_equal(sw_dir_make(path, 0700, &t.err), 0);
}

/* Return: valid until the next call. */
static const char *list(const char *dir)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    FILE *f = fopen(dir, "re");
    static char text[256];

    if (f == NULL)
        return "absent";
    assert_int_equal(sw_dir_names(fileno(f), &names), 0);
    (void)fclose(f);
    text[0] = '\0';
    for (size_t i = 0, len = 0; i < names.n; i++)
        len += snprintf(text + len, sizeof(text) - len, "%s%s", i > 0 ? " " : "", names.v[i]);
    return text;
}

__typeof__(sw_run) __wrap_sw_run, __real_sw_run;
int __wrap_sw_run(const struct sw_run_options *o, struct sw_err *err)
{
    const bool copies = strcmp(o->argv[0], "setpriv") == 0 || strcmp(o->argv[0], "cp") == 0;
    const char *const *target = o->argv;

    while (target[1] != NULL)
        target++;
    if (t.steps_left == 0 && copies)
        put(*target, "partial");
    if (t.steps_left-- <= 0)
        return SW_RUN_SIGNALED;
    if (strcmp(o->argv[0], "sync") == 0) {
        t.unsynced = false;
        return 0;
    }
    assert_false(t.unsynced);
    t.unsynced = copies;
    if (copies && t.free_blocks == 0 && strstr(*target, "/mnt/") != NULL)
        assert_true(strstr(list("mnt"), "_data") == NULL && strstr(list("mnt"), "former") == NULL);
    return __real_sw_run(o, err);
}

__typeof__(fork) __wrap_fork, __real_fork;
pid_t __wrap_fork(void)
{
    errno = EINTR;
    if (t.steps_left-- <= 0)
        return -1;
    assert_false(t.unsynced);
    return __real_fork();
}

int __wrap_statvfs(const char *path, struct statvfs *fs);
int __wrap_statvfs(const char *path, struct statvfs *fs)
{
    (void)path;
    *fs = (struct statvfs){ .f_frsize = 4096,
                            .f_blocks = 100,
                            .f_bfree = t.free_blocks,
                            .f_bavail = t.free_blocks,
                            .f_files = t.inodes,
                            .f_ffree = t.inodes };
    return 0;
}

static int setup(void **state)
{
    (void)state;
    t = (__typeof__(t)){ .dir = "/tmp/test-replace-XXXXXX", .steps_left = NEVER, .inodes = 100 };
    assert_non_null(mkdtemp(t.dir));
    assert_int_equal(chdir(t.dir), 0);
    put("mnt/_data", "old");
    put("backup", "new");
    return symlink("/nonexistent", "mnt/restore.earlier.-");
}

static int teardown(void **state)
{
    (void)state;
    assert_int_equal(chdir("/"), 0);
    return sw_remove_tree(t.dir, &t.err);
}

static int replace(struct volume_replacement r)
{
    return drbd_replace(&device, &r, ".", &t.marker, &t.err);
}

static int restore(const char *id, const char *kept, bool hold)
{
    SW_CLEANUP(sw_free_ptr) char *staged = sw_asprintf("staged-%s", kept);

    put(staged, "_data");
    return replace((struct volume_replacement){
        .from = "backup", .id = id, .keep = staged, .keep_as = kept, .kept = kept, .hold = hold });
}

static void restart(void)
{
    t.steps_left = NEVER;
    t.unsynced = false;
    assert_int_equal(drbd_replace_recover(&device, &t.marker, &t.err), 0);
}

/* Return: false if the restore has fewer steps. */
static bool crash_and_continue(int steps, unsigned free_blocks)
{
    bool crashed;

    t.free_blocks = free_blocks;
    t.steps_left = steps;
    (void)restore("r", "first", false);
    crashed = t.steps_left < 0;
    restart();
    if (access("first", F_OK) == 0)
        assert_string_equal(list("first/_data"), "old");
    if (strcmp(t.marker.id, "r") != 0) {
        assert_string_equal(list("mnt/_data"), "old");
        put("mnt/_data", "written"); /* by a task that has started meanwhile */
        assert_int_equal(restore("r", "second", false), 0);
        assert_string_equal(list("mnt"), "_data restore.r.second");
        assert_string_equal(list("second/_data"), "old written");
    } else {
        if (t.marker.incomplete) {
            assert_string_equal(list("mnt/_data"), "absent");
            assert_int_equal(restore("r", "second", false), 0);
        }
        assert_string_equal(list("mnt"), "_data restore.r.first");
        assert_string_equal(list("first/_data"), "old");
        assert_string_equal(list("second"), "absent");
    }
    assert_false(t.marker.incomplete);
    assert_string_equal(list("mnt/_data"), "new");
    return crashed;
}

static void restore_continues_after_a_crash_at_every_step(void **state)
{
    for (unsigned free_blocks = 0; free_blocks <= 50; free_blocks += 50) {
        bool crashed = true;
        int steps = 0;

        while (crashed && steps < NEVER) {
            crashed = crash_and_continue(steps++, free_blocks);
            assert_int_equal(teardown(state), 0);
            assert_int_equal(setup(state), 0);
        }
        assert_in_range(steps, 15, 30);
    }
}

static void another_restore_names_the_files_that_an_unfinished_one_has_kept(void **state)
{
    (void)state;
    assert_int_equal(restore("r", "first", true), 0);
    restart();
    assert_int_equal(replace((struct volume_replacement){ 0 }), SW_E_UNAVAILABLE);
    assert_int_equal(restore("s", "second", true), 0);
    assert_string_equal(list("mnt/_data"), "absent");
    assert_int_equal(replace((struct volume_replacement){ 0 }), 0);
    assert_string_equal(list("mnt"), "_data restore.s.first");
    assert_string_equal(list("mnt/_data"), "new");
}

static void rollback_does_not_count_as_the_restore(void **state)
{
    (void)state;
    assert_int_equal(restore("r", "first", true), 0);
    assert_int_equal(replace((struct volume_replacement){ .from = "first/_data" }), 0);
    assert_string_equal(list("mnt/_data"), "old");
    assert_string_equal(t.marker.id, "-");
}

static void import_deletes_files_only_if_it_may_and_the_new_ones_fit(void **state)
{
    const struct volume_replacement import = { .from = "backup", .discard = true };

    (void)state;
    t.free_blocks = 50;
    assert_int_equal(replace((struct volume_replacement){ .from = "backup" }), SW_E_CONFLICT);
    t.free_blocks = t.inodes = 0;
    assert_int_equal(replace(import), SW_E_CONFLICT);
    assert_string_equal(list("mnt/_data"), "old");
    for (t.inodes = 100; t.free_blocks <= 50; t.free_blocks += 50) {
        put("mnt/_data", "old");
        assert_int_equal(replace(import), 0);
        assert_string_equal(list("mnt/_data"), "new");
        assert_string_equal(list("mnt"), "_data restore.-.-");
    }
}

static void symbolic_link_does_not_count_as_the_files(void **state)
{
    struct drbd_root root;

    (void)state;
    assert_int_equal(rename("mnt/_data", "mnt/other"), 0);
    assert_int_equal(symlink("other", "mnt/_data"), 0);
    restart();
    assert_true(t.marker.incomplete);
    assert_int_equal(unlink("mnt/restore.earlier.-"), 0);
    assert_int_equal(drbd_root_read(&device, &root, &t.err), SW_E_CORRUPT);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(restore_continues_after_a_crash_at_every_step),
        TEST(another_restore_names_the_files_that_an_unfinished_one_has_kept),
        TEST(rollback_does_not_count_as_the_restore),
        TEST(import_deletes_files_only_if_it_may_and_the_new_ones_fit),
        TEST(symbolic_link_does_not_count_as_the_files),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
