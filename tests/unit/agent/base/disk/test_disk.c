/* SPDX-License-Identifier: Apache-2.0
 * The problems that follow from the free space of two simulated file systems: one for the state, and one
 * for a volume. Their files are real. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/base/disk/disk.h"
#include "agent/base/disk/message.h"
#include "agent/base/problem/problem.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "proto/pb.h"

#define MIB         ((uint64_t)1 << 20)
#define STATE_DIR   "./state"
#define OTHER_MOUNT "./state/volumes/big/_data"

struct fake {
    struct statvfs fs;
    atomic_int error;
    atomic_bool statvfs_hangs, statx_hangs;
    atomic_uint calls;
};

static struct fake state_disk, other_disk;
static bool has_other_disk;
static atomic_bool root_has_space;
static atomic_llong now_s;
static char top[64];
static uv_loop_t loop;
static struct disk_monitor *monitor;
static unsigned usage_changes, reports;
static Swarm__V1__NodeDescription *described;

int __wrap_statvfs(const char *path, struct statvfs *out);
int __wrap_statx(int dir, const char *path, int flags, unsigned mask, struct statx *out);
int __wrap_fallocate(int fd, int mode, off_t offset, off_t len);
int64_t __wrap_sw_mono_ns(void);

static struct fake *fake_of(const char *path)
{
    return strcmp(path, OTHER_MOUNT) == 0 ? &other_disk : &state_disk;
}

int __wrap_statvfs(const char *path, struct statvfs *out)
{
    struct fake *f = fake_of(path);

    f->calls++;
    while (f->statvfs_hangs)
        usleep(1000);
    *out = f->fs;
    errno = f->error;
    return errno != 0 ? -1 : 0;
}

/* Without a mount ID, the first path of a file system is its name. */
int __wrap_statx(int dir, const char *path, int flags, unsigned mask, struct statx *out)
{
    struct fake *f = fake_of(path);

    (void)mask;
    (void)flags;
    if (f->statx_hangs)
        f->calls++;
    while (f->statx_hangs)
        usleep(1000);
    *out = (struct statx){ .stx_dev_major = f == &state_disk ? 1 : 2 };
    return faccessat(dir, path, F_OK, 0);
}

int __wrap_fallocate(int fd, int mode, off_t offset, off_t len)
{
    (void)fd;
    (void)mode;
    (void)offset;
    (void)len;
    errno = ENOSPC;
    return root_has_space ? 0 : -1;
}

int64_t __wrap_sw_mono_ns(void)
{
    return now_s * SW_NS_PER_S;
}

static void shell(const char *command)
{
    assert_int_equal(system(command), 0);
}

/* @reserved: what is free but not available. All in KiB. */
static void set_blocks(struct fake *f, uint64_t used, uint64_t available, uint64_t reserved)
{
    f->fs.f_frsize = 1024;
    f->fs.f_blocks = used + available + reserved;
    f->fs.f_bfree = available + reserved;
    f->fs.f_bavail = available;
}

static void set_percent(struct fake *f, uint64_t percent)
{
    set_blocks(f, percent << 20, (100 - percent) << 20, 5 << 20);
}

static void list_volumes(void *arg, struct disk_places *places)
{
    (void)arg;
    disk_places_add_volume(places, "db", STATE_DIR "/volumes/db/_data");
    disk_places_add_volume(places, "gone", STATE_DIR "/volumes/gone/_data");
    if (has_other_disk)
        disk_places_add_volume(places, "big", OTHER_MOUNT);
}

static void on_usage(void *arg)
{
    (void)arg;
    usage_changes++;
}

static void publish(void *arg)
{
    (void)arg;
    reports += problem_publish(sw_mono_ns(), 1);
}

static int setup(void **state)
{
    const struct disk_monitor_options o = { &loop,    STATE_DIR, 90,  list_volumes,
                                            on_usage, publish,   NULL };

    (void)state;
    strcpy(top, "/tmp/swarm-disk-XXXXXX");
    assert_non_null(mkdtemp(top));
    assert_int_equal(chdir(top), 0);
    shell("mkdir -p state/volumes/db/_data state/image state/containers/c/upper " OTHER_MOUNT);
    state_disk = (struct fake){ .fs = { .f_files = 1000, .f_ffree = 900, .f_favail = 900 } };
    other_disk = (struct fake){ 0 };
    set_percent(&state_disk, 10);
    set_percent(&other_disk, 10);
    has_other_disk = false;
    root_has_space = true;
    now_s = 1000;
    usage_changes = reports = 0;
    problem_reset();
    assert_int_equal(uv_loop_init(&loop), 0);
    monitor = disk_monitor_new(&o);
    return 0;
}

static int teardown(void **state)
{
    SW_CLEANUP(sw_free_ptr) char *command = sw_asprintf("rm -rf %s", top);

    (void)state;
    other_disk.statvfs_hangs = false;
    other_disk.statx_hangs = false;
    uv_run(&loop, UV_RUN_DEFAULT);
    disk_monitor_free(monitor);
    assert_int_equal(uv_loop_close(&loop), 0);
    pb_free(sw_steal(described));
    assert_int_equal(chdir("/"), 0);
    shell(command);
    return 0;
}

/* @n checks, five seconds apart. Return: how often the reported problems have changed. */
static unsigned check(unsigned n)
{
    const unsigned before = reports;

    while (n-- > 0) {
        now_s += 5;
        disk_monitor_check(monitor);
        uv_run(&loop, UV_RUN_DEFAULT);
        publish(NULL);
    }
    return reports - before;
}

static const Swarm__V1__NodeProblem *problem(const char *kind)
{
    pb_free(described);
    described = pb_new(&swarm__v1__node_description__descriptor);
    problem_describe(described);
    for (size_t i = 0; i < described->n_problems; i++) {
        if (strcmp(described->problems[i]->kind, kind) == 0)
            return described->problems[i];
    }
    return NULL;
}

static void expect(const char *kind, unsigned prevents, const char *part)
{
    const Swarm__V1__NodeProblem *p = problem(kind);

    assert_non_null(p);
    assert_int_equal(p->prevents, prevents);
    if (strstr(p->message, part) == NULL)
        fail_msg("%s", p->message);
}

static void filling_begins_at_the_threshold_and_ends_three_points_below(void **state)
{
    (void)state;
    set_percent(&state_disk, 89);
    assert_int_equal(check(3), 0);
    set_percent(&state_disk, 90);
    assert_int_equal(check(1), 1);
    assert_string_equal(
        problem("disk-filling")->message,
        "the file system at ./state is 90% full; it holds data outside swarm's directory and "
        "volumes (90 GiB): find it with \"du -x -h -d 3\" at that mount point");
    assert_null(problem("disk-full"));
    set_percent(&state_disk, 87);
    assert_int_equal(check(3), 0);
    set_percent(&state_disk, 86);
    check(3);
    assert_null(problem("disk-filling"));
}

static void temporary_files_neither_cause_nor_resolve_filling(void **state)
{
    const int64_t bytes = INT64_C(46) << 30;
    struct stat st;

    (void)state;
    assert_int_equal(stat(STATE_DIR, &st), 0);
    disk_add_temporary(st.st_dev + 1, DISK_BYTES, bytes);
    disk_add_temporary(st.st_dev, DISK_BYTES, bytes);
    set_percent(&state_disk, 92);
    assert_int_equal(check(3), 0);
    disk_add_temporary(st.st_dev, DISK_BYTES, -bytes);
    assert_int_equal(check(1), 1);
    disk_add_temporary(st.st_dev, DISK_BYTES, bytes);
    check(3);
    disk_add_temporary(st.st_dev, DISK_BYTES, -bytes);
    expect("disk-filling", PROBLEM_WARNING, "is 92% full");
}

static void message_changes_at_most_every_ten_minutes(void **state)
{
    (void)state;
    set_percent(&state_disk, 91);
    check(1);
    for (unsigned i = 0; i < 150; i++) {
        set_percent(&state_disk, 90 + i % 3);
        assert_int_equal(check(1), 0);
    }
    set_percent(&state_disk, 95);
    assert_int_equal(check(1), 1);
    set_percent(&state_disk, 99);
    assert_int_equal(check(119), 0);
    assert_int_equal(check(1), 1);
    expect("disk-filling", PROBLEM_WARNING, "is 99% full");
}

static void disk_with_only_roots_reserve_left_is_full_but_prevents_no_tasks(void **state)
{
    (void)state;
    set_blocks(&state_disk, 95 << 20, 0, 5 << 20);
    root_has_space = false; /* with so many free blocks, no attempt is made */
    check(1);
    expect("disk-full", PROBLEM_WARNING, " is full; ");
    expect("disk-filling", PROBLEM_WARNING, "is 100% full");
    set_blocks(&state_disk, 95 << 20, 0, 40 << 10);
    root_has_space = true;
    assert_int_equal(check(3), 0);
    root_has_space = false;
    check(1);
    expect("disk-full", PROBLEM_TASKS, " is full; ");
    set_blocks(&state_disk, 95 << 20, 127 << 10, 5 << 20);
    check(13);
    expect("disk-full", PROBLEM_WARNING, " is full; ");
    set_blocks(&state_disk, 95 << 20, 128 << 10, 5 << 20);
    check(3);
    assert_null(problem("disk-full"));
}

static void full_volume_prevents_no_tasks_and_a_read_only_one_is_not_full(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeUsage *usage = NULL;

    (void)state;
    has_other_disk = true;
    set_blocks(&other_disk, 1 << 20, 0, 0);
    other_disk.fs.f_flag = ST_RDONLY;
    assert_int_equal(check(2), 0);
    other_disk.fs.f_flag = 0;
    check(1);
    expect("disk-full", PROBLEM_WARNING, OTHER_MOUNT " is full");
    set_percent(&state_disk, 90);
    check(13);
    expect("disk-filling", PROBLEM_WARNING, "_data is 100% full (likewise 1 other)");
    has_other_disk = false;
    check(3);
    assert_null(problem("disk-full"));
    usage = disk_monitor_usage(monitor);
    assert_int_equal(usage->n_file_systems, 1);
    assert_int_equal(usage->file_systems[0]->size_bytes, 100 * 1024 * MIB);
    assert_int_equal(usage->file_systems[0]->available_bytes, 10 * 1024 * MIB);
}

static void message_names_the_volume_that_has_the_inodes(void **state)
{
    (void)state;
    shell("cd state/volumes/db/_data && seq 799 | xargs touch");
    state_disk.fs.f_ffree = state_disk.fs.f_favail = 100;
    check(1);
    expect("disk-filling", PROBLEM_WARNING,
           "uses 90% of its inodes; it holds volume db (800 files), ");
    state_disk.fs.f_ffree = state_disk.fs.f_favail = 63;
    check(1);
    expect("disk-full", PROBLEM_TASKS, "has no free inodes; it holds volume db (800 files), ");
    expect("disk-full", PROBLEM_TASKS, ": delete data in the volume");
}

static void usage_is_told_when_it_has_moved_by_a_thousandth(void **state)
{
    (void)state;
    set_blocks(&state_disk, 500000, 500000, 0);
    check(2);
    assert_int_equal(usage_changes, 1);
    set_blocks(&state_disk, 500900, 499100, 0);
    check(1);
    assert_int_equal(usage_changes, 1);
    set_blocks(&state_disk, 501100, 498900, 0);
    check(1);
    assert_int_equal(usage_changes, 2);
}

/* The loop cannot run to its end while a job hangs. */
static void run_until(const char *kind)
{
    while (problem(kind) == NULL)
        uv_run(&loop, UV_RUN_ONCE);
}

static void check_while_hanging(void)
{
    const unsigned calls = other_disk.calls;

    set_percent(&state_disk, 95);
    disk_monitor_check(monitor);
    while (other_disk.calls == calls)
        uv_run(&loop, UV_RUN_NOWAIT);
    for (int i = 0; i < DISK_PATIENCE_CHECKS; i++)
        disk_monitor_check(monitor);
    run_until("disk-filling");
    publish(NULL);
    assert_int_equal(other_disk.calls, calls + 1);
}

static void hanging_measurement_is_unknown_and_delays_no_other(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeUsage *usage = NULL;

    (void)state;
    has_other_disk = true;
    check(1);
    other_disk.statvfs_hangs = true;
    check_while_hanging();
    expect("disk-unknown", PROBLEM_WARNING, OTHER_MOUNT ": it does not respond");
    usage = disk_monitor_usage(monitor);
    assert_int_equal(usage->n_file_systems, 2);
    assert_int_equal(usage->file_systems[1]->size_bytes, 0);
    other_disk.statvfs_hangs = false;
    check(3);
    assert_null(problem("disk-unknown"));
}

static void volume_that_hangs_at_the_start_does_not_hide_the_state(void **state)
{
    (void)state;
    has_other_disk = true;
    other_disk.statx_hangs = true;
    check_while_hanging();
    expect("disk-unknown", PROBLEM_WARNING, OTHER_MOUNT ": it does not respond");
}

static void full_disk_that_cannot_be_measured_stays_full(void **state)
{
    (void)state;
    has_other_disk = true;
    set_blocks(&other_disk, 1 << 20, 0, 0);
    check(1);
    other_disk.error = EIO;
    assert_int_equal(check(20), 1);
    expect("disk-full", PROBLEM_WARNING, " is full");
    expect("disk-unknown", PROBLEM_WARNING, "Input/output error");
}

/* The sizes are not compared, because file systems differ in what they allocate. */
static void contents_are_ranked_and_a_limit_is_not_taken_for_outside_data(void **state)
{
    struct disk_places *places = disk_places_new(STATE_DIR);
    struct disk_space space = { .of[DISK_INODES].total = 100 };
    struct disk_contents c;

    (void)state;
    shell("cd state && seq -f containers/c/c-json.log.%g 45 | xargs touch && seq -f image/%g 29 | "
          "xargs touch "
          "&& seq -f containers/c/upper/%g 19 | xargs touch");
    disk_contents_count(places, &space, 1000, &c);
    assert_int_equal(c.largest[DISK_INODES][0].kind, DISK_PART_LOGS);
    assert_int_equal(c.largest[DISK_INODES][1].kind, DISK_PART_IMAGES);
    assert_int_equal(c.largest[DISK_INODES][1].amount, 30);
    assert_int_equal(c.largest[DISK_INODES][2].kind, DISK_PART_CONTAINER_FILES);
    space.of[DISK_INODES].total = 1000;
    disk_contents_count(places, &space, 25, &c);
    assert_int_equal(c.largest[DISK_INODES][0].kind, DISK_PART_UNCOUNTED);
    assert_int_equal(c.largest[DISK_INODES][1].kind, DISK_PART_IMAGES);
    assert_true(c.largest[DISK_INODES][1].incomplete);
    disk_places_free(places);
}

static void longest_message_keeps_its_remedy(void **state)
{
    struct disk_part parts[DISK_PARTS_MAX] = { 0 };
    char path[300] = { 0 };

    (void)state;
    memset(path, 'p', sizeof(path) - 1);
    for (enum disk_part_kind k = 0; k < DISK_PART_KINDS; k++) {
        SW_CLEANUP(sw_free_ptr) char *text = NULL;

        parts[0] = (struct disk_part){ .kind = k, .amount = 999999999, .incomplete = true };
        if (k == DISK_PART_VOLUME)
            memset(parts[0].volume, 'v', sizeof(parts[0].volume) - 1);
        parts[1] = parts[2] = parts[0];
        text =
            disk_message(&(struct disk_finding){ path, DISK_INODES, DISK_FILLING, 100, parts, 31 });
        assert_in_range(strlen(text), 100, PROBLEM_MESSAGE_MAX);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(filling_begins_at_the_threshold_and_ends_three_points_below),
        TEST(temporary_files_neither_cause_nor_resolve_filling),
        TEST(message_changes_at_most_every_ten_minutes),
        TEST(disk_with_only_roots_reserve_left_is_full_but_prevents_no_tasks),
        TEST(full_volume_prevents_no_tasks_and_a_read_only_one_is_not_full),
        TEST(message_names_the_volume_that_has_the_inodes),
        TEST(usage_is_told_when_it_has_moved_by_a_thousandth),
        TEST(hanging_measurement_is_unknown_and_delays_no_other),
        TEST(volume_that_hangs_at_the_start_does_not_hide_the_state),
        TEST(full_disk_that_cannot_be_measured_stays_full),
        TEST(contents_are_ranked_and_a_limit_is_not_taken_for_outside_data),
        cmocka_unit_test(longest_message_keeps_its_remedy),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
