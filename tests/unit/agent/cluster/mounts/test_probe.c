/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/cluster/mounts/probe.h"
#include "agent/sandbox/core/copy_tree.h"
#include "common/base/alloc.h"
#include "common/base/time.h"

#define HOUR_S 3600

static char root[64];
static int dir;

static int setup(void **state)
{
    (void)state;
    strcpy(root, "/tmp/test-probe-XXXXXX");
    assert_non_null(mkdtemp(root));
    dir = open(root, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    (void)close(dir);
    return copy_tree_remove(AT_FDCWD, root);
}

/* @shift_s: of its mtime */
static void write_file(const char *name, const char *text, int shift_s)
{
    const struct timespec time = { .tv_sec = sw_now_ns() / SW_NS_PER_S + shift_s };
    int fd = openat(dir, name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    assert_int_equal(write(fd, text, strlen(text)), strlen(text));
    if (shift_s != 0)
        assert_int_equal(futimens(fd, (struct timespec[]){ time, time }), 0);
    assert_int_equal(close(fd), 0);
}

/* The volume was created a minute ago. */
static Swarm__V1__MountContent slot(size_t max_entries, int64_t started_ns)
{
    struct mount_probe p = { .path = root,
                             .created_ns = sw_now_ns() - 60 * SW_NS_PER_S,
                             .started_ns = started_ns,
                             .max_entries = max_entries };

    mount_probe_slot(&p);
    return p.content;
}

static Swarm__V1__MountContent host(const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", root, name);
    struct mount_probe p = { .path = path, .max_entries = 10 };

    mount_probe_host_path(&p);
    assert_false(p.remote);
    return p.content;
}

static void files_of_the_image_are_not_data_until_they_are_written(void **state)
{
    (void)state;
    assert_int_equal(mkdirat(dir, "html", 0700), 0);
    write_file("html/index.html", "of the image", -HOUR_S);
    write_file("from-a-builder-whose-clock-is-ahead", "of the image", HOUR_S);
    assert_int_equal(fchmodat(dir, "html/index.html", 0644, 0), 0);
    write_file("lock", "", 0);
    assert_int_equal(mkfifoat(dir, "fifo", 0600), 0);
    assert_int_equal(symlinkat("/", dir, "link"), 0);
    assert_int_equal(slot(100, sw_now_ns() + SW_NS_PER_S), MOUNT_CONTENT(EMPTY));
    assert_int_equal(slot(3, 0), MOUNT_CONTENT(UNKNOWN));
    write_file("html/index.html", "of the task", 0);
    assert_int_equal(slot(100, 0), MOUNT_CONTENT(HAS_DATA));
}

static void file_that_a_task_has_created_is_data_even_if_old_or_empty(void **state)
{
    struct statx x;

    (void)state;
    write_file("restored", "rows", -HOUR_S);
    assert_int_equal(statx(dir, "restored", 0, STATX_BTIME, &x), 0);
    if ((x.stx_mask & STATX_BTIME) == 0)
        skip(); /* the file system of /tmp has no creation times */
    assert_int_equal(slot(100, sw_now_ns() - 30 * SW_NS_PER_S), MOUNT_CONTENT(HAS_DATA));
    assert_int_equal(unlinkat(dir, "restored", 0), 0);
    write_file("empty", "", 0);
    assert_int_equal(slot(100, sw_now_ns() - 30 * SW_NS_PER_S), MOUNT_CONTENT(HAS_DATA));
}

static uint64_t app_checksum(void)
{
    char target[] = "/app";
    struct mount_probe p = { .path = root, .max_entries = 10, .target = target };

    mount_probe_host_path(&p);
    assert_true(p.has_checksum);
    return p.checksum;
}

static void bytecode_is_not_data(void **)
{
    uint64_t before;

    assert_int_equal(mkdirat(dir, "shop", 0700), 0);
    write_file("shop/views.py", "of the image", -HOUR_S);
    before = app_checksum();
    assert_int_equal(mkdirat(dir, "shop/__pycache__", 0700), 0);
    write_file("shop/__pycache__/views.cpython-313.pyc", "code", 0);
    assert_int_equal(slot(100, 0), MOUNT_CONTENT(EMPTY));
    assert_int_equal(app_checksum(), before);
    write_file("shop/views.pyc", "code", 0);
    assert_int_equal(slot(100, 0), MOUNT_CONTENT(HAS_DATA));
    assert_int_not_equal(app_checksum(), before);
}

static void project_volume_whose_files_were_discarded_is_not_empty(void **state)
{
    struct mount_probe p = { .path = root, .max_entries = 10 };

    (void)state;
    mount_probe_named(&p);
    assert_int_equal(p.content, MOUNT_CONTENT(EMPTY));
    p.of_project = true;
    mount_probe_named(&p);
    assert_int_equal(p.content, MOUNT_CONTENT(UNKNOWN));
}

static void path_of_the_host_is_empty_special_or_has_data(void **state)
{
    (void)state;
    assert_int_equal(mkdirat(dir, "lost+found", 0700), 0);
    assert_int_equal(mkfifoat(dir, "fifo", 0600), 0);
    assert_int_equal(host(""), MOUNT_CONTENT(EMPTY));
    assert_int_equal(host("absent"), MOUNT_CONTENT(EMPTY));
    assert_int_equal(host("fifo"), MOUNT_CONTENT(SPECIAL));
    write_file("acme.json", "", 0);
    assert_int_equal(host("acme.json"), MOUNT_CONTENT(EMPTY));
    write_file("acme.json", "{}", -HOUR_S);
    assert_int_equal(host("acme.json"), MOUNT_CONTENT(HAS_DATA));
    assert_int_equal(host(""), MOUNT_CONTENT(HAS_DATA));
    assert_int_equal(symlinkat("loop", dir, "loop"), 0);
    assert_int_equal(host("loop"), MOUNT_CONTENT(UNKNOWN));
}

static FILE *open_mountinfo(void)
{
    static char text[] = "20 1 8:1 / / rw shared:1 - ext4 /dev/sda1 rw\n"
                         "30 20 0:40 / /mnt/nas rw - autofs systemd-1 rw\n"
                         "31 30 0:41 / /mnt/nas rw shared:7 - nfs4 nas:/export rw\n"
                         "32 31 8:2 / /mnt/nas/disk rw - xfs /dev/sdb rw\n"
                         "33 20 0:42 / /mnt/a\\040b rw - fuse.glusterfs g:/v rw\n"
                         "34 20 0:43 / /mnt/pool rw - fuse.mergerfs pool rw\n"
                         "35 20 0:44 / /srv rw - autofs systemd-1 rw\n"
                         "36 35 0:45 / /srv rw - nfs nas:/srv rw\n"
                         "truncated";

    return fmemopen(text, strlen(text), "r");
}

static void mount_point_is_listed_only_if_everything_below_it_is_remote(void **state)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs points = { 0 };
    FILE *mountinfo = open_mountinfo();

    (void)state;
    mount_list_remote(mountinfo, &points);
    (void)fclose(mountinfo);
    assert_int_equal(points.n, 2);
    assert_string_equal(points.v[0], "/mnt/a b");
    assert_string_equal(points.v[1], "/srv");
}

static bool is_remote(const char *path)
{
    FILE *mountinfo = open_mountinfo();
    const bool remote = mount_is_remote(mountinfo, path);

    (void)fclose(mountinfo);
    return remote;
}

static void innermost_mount_decides_whether_a_path_is_remote(void **state)
{
    (void)state;
    assert_true(is_remote("/mnt/nas"));
    assert_true(is_remote("/mnt/nas/db/"));
    assert_true(is_remote("/mnt/a b/db"));
    assert_false(is_remote("/mnt/nas2"));
    assert_false(is_remote("/mnt/nas/disk/db"));
    assert_false(is_remote("/mnt/pool"));
    assert_false(is_remote("/mnt"));
}

/* Return: 0 if there is none. The directory is at /app, and has another mount at /app/conf/new/secret. */
static uint64_t checksum(size_t max_entries)
{
    char target[] = "/app";
    struct mount_probe p = { .path = root, .max_entries = max_entries, .target = target };

    sw_strs_add(&p.mount_points, "/app/conf/new/secret");
    mount_probe_host_path(&p);
    sw_strs_fini(&p.mount_points);
    return p.has_checksum ? p.checksum : 0;
}

static void expect_change(uint64_t *last)
{
    assert_int_not_equal(checksum(10), 0);
    assert_int_not_equal(checksum(10), *last);
    *last = checksum(10);
}

static void checksum_shows_each_kind_of_change(void **state)
{
    struct stat before;
    struct stat after;
    uint64_t last = 0;

    (void)state;
    write_file("a", "one", -HOUR_S);
    expect_change(&last);
    assert_int_equal(fstatat(dir, "a", &before, 0), 0);
    do { /* as "cp -p" does, until the clock of the file system has advanced */
        write_file("a", "two", 0);
        assert_int_equal(
            utimensat(dir, "a", (struct timespec[]){ before.st_atim, before.st_mtim }, 0), 0);
        assert_int_equal(fstatat(dir, "a", &after, 0), 0);
    } while (memcmp(&before.st_ctim, &after.st_ctim, sizeof(after.st_ctim)) == 0);
    expect_change(&last);
    assert_int_equal(mkdirat(dir, "d", 0700), 0);
    expect_change(&last);
    write_file("d/empty", "", 0);
    expect_change(&last);
    assert_int_equal(renameat(dir, "d", dir, "e"), 0);
    expect_change(&last);
    assert_int_equal(unlinkat(dir, "e/empty", 0), 0);
    expect_change(&last);
    assert_int_equal(checksum(1), 0);
}

static void checksum_leaves_out_empty_mount_points_and_fifos(void **state)
{
    uint64_t last = 0;

    (void)state;
    assert_int_equal(mkdirat(dir, "conf", 0700), 0);
    write_file("conf/app.ini", "one", 0);
    expect_change(&last);
    assert_int_equal(mkdirat(dir, "conf/new", 0700), 0);
    assert_int_equal(checksum(10), last);
    write_file("conf/new/secret", "", 0);
    assert_int_equal(mkfifoat(dir, "fifo", 0600), 0);
    assert_int_equal(checksum(10), last);
    write_file("conf/new/secret", "written by a task without that mount", 0);
    expect_change(&last);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(checksum_shows_each_kind_of_change),
        TEST(checksum_leaves_out_empty_mount_points_and_fifos),
        TEST(files_of_the_image_are_not_data_until_they_are_written),
        TEST(file_that_a_task_has_created_is_data_even_if_old_or_empty),
        TEST(path_of_the_host_is_empty_special_or_has_data),
        TEST(project_volume_whose_files_were_discarded_is_not_empty),
        TEST(bytecode_is_not_data),
        TEST(innermost_mount_decides_whether_a_path_is_remote),
        TEST(mount_point_is_listed_only_if_everything_below_it_is_remote),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
