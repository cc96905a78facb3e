/* SPDX-License-Identifier: Apache-2.0
 * Tests of the local copy of volumes. The sources are in /var/tmp, where ctimes are usually reliable, and the copies
 * in memory, so that syncfs(2) does not wait for other tests. LOCAL_COPY_DIR puts both on another file system. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/volume/copy/changes.h"
#include "agent/volume/copy/in_place.h"
#include "common/io/file.h"
#include "common/io/remove.h"

#define MIB (1 << 20)

struct fixture {
    char *sources, *copies, *dir;
    char previous[2][LOCAL_COPY_FINGERPRINT_CHARS + 1]; /* of the volumes "a" and "b" */
    unsigned quiet_s, seed;
    uint64_t generation;
    bool a_may_freeze, b_is_live, reliable;
    struct local_copy *c;
    struct sw_err err;
};

static int setup(void **state)
{
    const char *other = getenv("LOCAL_COPY_DIR");
    struct fixture *f = *state = test_calloc(1, sizeof(*f));
    SW_CLEANUP(sw_close_ptr) int dir = -1;

    f->sources = sw_asprintf("%s/swarm-local-XXXXXX", other != NULL ? other : "/var/tmp");
    f->copies = sw_asprintf("%s/swarm-local-XXXXXX", other != NULL ? other : "/dev/shm");
    assert_true(mkdtemp(f->sources) != NULL && mkdtemp(f->copies) != NULL);
    f->dir = sw_asprintf("%s/copy", f->copies);
    assert_true(chdir(f->sources) == 0 && mkdir("a", 0750) == 0 && mkdir("b", 0755) == 0);
    dir = open(".", O_RDONLY);
    f->reliable = copy_fs_has_reliable_ctime(dir);
    return sw_crypto_init(&f->err);
}

static void drop(struct fixture *f)
{
    local_copy_unref(sw_steal(f->c));
    for (int ms = 0; access(f->dir, F_OK) == 0; ms++) {
        assert_true(ms < 30000);
        usleep(1000);
    }
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    drop(f);
    assert_true(chdir("/") == 0 && rmdir(f->copies) == 0 &&
                sw_remove_tree(f->sources, &f->err) == 0);
    sw_free(f->sources);
    sw_free(f->copies);
    sw_free(f->dir);
    test_free(f);
    return 0;
}

static struct fixture *with_ctimes(void **state)
{
    if (!((struct fixture *)*state)->reliable)
        skip(); /* /var/tmp is not on ext4, XFS, Btrfs or F2FS */
    return *state;
}

static void put(const char *path, off_t offset, size_t len, int byte)
{
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW, 0640);
    SW_CLEANUP(sw_free_ptr) char *data = memset(sw_malloc(len + 1), byte, len);

    if (fd >= 0)
        assert_int_equal(pwrite(fd, data, len, offset), len);
}

/* The kernel's clock for ctimes cannot be faked. */
static void wait_for_tick(void)
{
    usleep(2 * COPY_TICK_MS * 1000);
}

static void scan(struct fixture *f)
{
    drop(f);
    wait_for_tick();
    f->c = local_copy_new(f->dir, f->quiet_s);
    local_copy_add(f->c, &(struct local_copy_source){ "a", "a", f->previous[0], f->generation,
                                                      false, f->a_may_freeze });
    local_copy_add(f->c,
                   &(struct local_copy_source){ "b", "b", f->previous[1], 0, f->b_is_live, false });
    assert_int_equal(local_copy_scan(f->c, &f->err), 0);
}

static void begin(struct fixture *f)
{
    scan(f);
    assert_int_equal(local_copy_prepare(f->c, &f->err), 0);
}

static void assert_same(const char *source, const char *copy)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf x = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf y = SW_BUF_INIT;
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    struct sw_err err;
    struct stat a = { 0 }, b = { 0 };

    assert_true(lstat(source, &a) == 0 && lstat(copy, &b) == 0);
    assert_int_equal(a.st_mode, b.st_mode);
    assert_memory_equal(&a.st_mtim, &b.st_mtim, sizeof(a.st_mtim));
    if (!S_ISDIR(a.st_mode))
        assert_true(a.st_size == b.st_size && a.st_nlink == b.st_nlink);
    if (S_ISREG(a.st_mode)) {
        assert_true(sw_file_read(source, 64 * MIB, &x, &err) == 0 &&
                    sw_file_read(copy, 64 * MIB, &y, &err) == 0);
        assert_true(memcmp(sw_buf_str(&x), sw_buf_str(&y), x.len) == 0);
    }
    for (int side = 0; S_ISDIR(a.st_mode) && side < 2; side++) {
        SW_CLEANUP(sw_close_ptr) int dir = open(side == 0 ? source : copy, O_RDONLY);
        const size_t n_source = names.n;

        sw_strs_fini(&names);
        assert_int_equal(sw_dir_names(dir, &names), 0);
        assert_true(side == 0 || names.n == n_source);
    }
    for (size_t i = 0; i < names.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *from = sw_asprintf("%s/%s", source, names.v[i]);
        SW_CLEANUP(sw_free_ptr) char *to = sw_asprintf("%s/%s", copy, names.v[i]);

        assert_same(from, to);
    }
}

/* Return: the names of the volumes that have changed. */
static const char *finish(struct fixture *f)
{
    static const char *const names[] = { "", "a", "b", "ab" };
    unsigned changed = 0;

    assert_int_equal(local_copy_finish(f->c, &f->err), 0);
    for (size_t i = 0; i < 2; i++) {
        const struct local_copy_result *r = local_copy_result(f->c, i);

        strcpy(f->previous[i], r->fingerprint);
        assert_false(r->changed_in_pause);
        if (r->path != NULL)
            assert_same(names[1 << i], r->path);
        changed |= (r->path != NULL) << i;
    }
    return names[changed];
}

static const char *pause_and_finish(struct fixture *f)
{
    assert_int_equal(local_copy_final_pass(f->c, &f->err), 0);
    return finish(f);
}

static const char *capture(struct fixture *f)
{
    begin(f);
    return local_copy_needs_pause(f->c) ? pause_and_finish(f) : finish(f);
}

static void idle_volume_is_copied_once_and_without_a_pause(void **state)
{
    struct fixture *f = with_ctimes(state);

    put("a/file", 0, MIB, 'x');
    begin(f);
    assert_false(local_copy_needs_pause(f->c));
    assert_string_equal(finish(f), "ab");
    assert_string_equal(capture(f), "");
    assert_int_equal(access(f->dir, F_OK), -1);
    f->generation++;
    assert_string_equal(capture(f), "a");
}

static void change_that_keeps_size_and_mtime_is_noticed(void **state)
{
    struct fixture *f = with_ctimes(state);
    struct stat st;

    put("a/file", 0, 10, 'x');
    assert_int_equal(stat("a/file", &st), 0);
    (void)capture(f);
    put("a/file", 0, 10, 'y');
    assert_int_equal(
        utimensat(AT_FDCWD, "a/file", (struct timespec[]){ st.st_atim, st.st_mtim }, 0), 0);
    assert_string_equal(capture(f), "a");
}

static void store_to_a_mapped_page_that_was_dirty_is_noticed(void **state)
{
    struct fixture *f = with_ctimes(state);
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    char *map;

    put("a/db", 0, MIB, 'x');
    fd = open("a/db", O_RDWR);
    map = mmap(NULL, MIB, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    map[0] = '1';
    assert_string_equal(capture(f), "ab");
    assert_string_equal(capture(f), "");
    map[0] = '2';
    begin(f);
    map[0] = '3';
    wait_for_tick();
    assert_string_equal(pause_and_finish(f), "a");
    map[0] = '4';
    assert_string_equal(capture(f), "a");
    munmap(map, MIB);
}

static void open_file_with_a_recent_write_gets_no_fingerprint(void **state)
{
    struct fixture *f = *state;
    SW_CLEANUP(sw_close_ptr) int fd = open("a/db", O_RDWR | O_CREAT, 0600);

    assert_int_equal(write(fd, "x", 1), 1);
    f->quiet_s = 3600;
    begin(f);
    assert_true(local_copy_needs_pause(f->c));
    (void)pause_and_finish(f);
    assert_string_equal(f->previous[0], "");
}

static void volume_that_changes_after_its_scan_is_copied_too(void **state)
{
    struct fixture *f = with_ctimes(state);

    (void)capture(f);
    put("a/file", 0, 1, 'x');
    begin(f);
    put("b/late", 0, 1, 'x');
    assert_int_equal(local_copy_finish(f->c, &f->err), -EAGAIN);
    assert_int_equal(local_copy_prepare(f->c, &f->err), 0);
    assert_string_equal(pause_and_finish(f), "ab");
}

static void live_volume_is_not_copied(void **state)
{
    struct fixture *f = with_ctimes(state);

    f->b_is_live = true;
    (void)capture(f);
    put("b/file", 0, 1, 'x');
    assert_string_equal(capture(f), "b");
    assert_string_equal(local_copy_result(f->c, 1)->path, "b");
    assert_int_equal(access(f->dir, F_OK), -1);
    assert_string_equal(capture(f), "");
}

static void child_process_reports_results_and_errors(void **state)
{
    struct fixture *f = with_ctimes(state);

    f->a_may_freeze = true;
    put("a/file", 0, MIB, 'x');
    assert_string_equal(capture(f), "ab");
    assert_string_equal(capture(f), "");
    put("a/file", 0, 1, 'y');
    begin(f);
    assert_int_equal(rename("a", "gone"), 0);
    assert_int_equal(local_copy_final_pass(f->c, &f->err), -ENOENT);
}

static void each_volume_can_be_copied_to_its_own_place(void **state)
{
    struct fixture *f = *state;

    put("a/file", 0, 10, 'x');
    scan(f);
    local_copy_place(f->c, 0, "elsewhere");
    assert_int_equal(local_copy_prepare(f->c, &f->err), 0);
    assert_string_equal(pause_and_finish(f), "ab");
    assert_int_equal(access("elsewhere/0/file", F_OK), 0);
    drop(f);
    local_copy_wait_for_removals(f->c = local_copy_new(f->dir, 0));
    assert_int_equal(access("elsewhere", F_OK), -1);
}

static int64_t ctime_ns(const char *path)
{
    struct stat st = { 0 };

    assert_int_equal(stat(path, &st), 0);
    return st.st_ctim.tv_sec * INT64_C(1000000000) + st.st_ctim.tv_nsec;
}

static void volume_that_is_read_in_place_keeps_its_fingerprint_unless_it_changes(void **state)
{
    struct fixture *f = with_ctimes(state);

    put("a/file", 0, 10, 'x');
    put("b/file", 0, 10, 'x');
    assert_true(link("a/file", "a/link") == 0 && symlink("file", "a/symlink") == 0);
    f->a_may_freeze = true;
    scan(f);
    put("b/file", 0, 10, 'y');
    assert_int_equal(in_place_compare(f->c, &f->err), 0);
    assert_int_equal(in_place_change(f->c, 0), IN_PLACE_UNCHANGED);
    assert_int_equal(strlen(local_copy_result(f->c, 0)->fingerprint), LOCAL_COPY_FINGERPRINT_CHARS);
    assert_int_equal(in_place_change(f->c, 1), IN_PLACE_CHANGED);
    assert_string_equal(local_copy_result(f->c, 1)->fingerprint, "");
    assert_int_equal(access(f->dir, F_OK), -1);

    put("a/file", 0, 10, 'z'); /* just before the pause */
    assert_int_equal(in_place_begin(f->c, &f->err), 0);
    assert_int_equal(in_place_change(f->c, 0), IN_PLACE_CHANGED);
    wait_for_tick();
    put("b/file", 0, 10, 'w');
    assert_int_equal(in_place_end(f->c, &f->err), 0);
    assert_int_equal(in_place_finish(f->c, &f->err), 0);
    assert_false(local_copy_result(f->c, 0)->changed_in_pause);
    assert_true(local_copy_result(f->c, 1)->changed_in_pause);
}

static void mapped_file_gets_a_new_ctime_before_and_after_the_paused_pass(void **state)
{
    struct fixture *f = with_ctimes(state);
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    struct stat before = { 0 }, after = { 0 };
    int64_t seen_ns, idle_ns;
    char *map;

    put("a/db", 0, MIB, 'x');
    put("b/idle", 0, 10, 'x');
    fd = open("a/db", O_RDWR);
    map = mmap(NULL, MIB, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    map[0] = '1';
    f->quiet_s = 3600;
    scan(f);
    assert_int_equal(stat("a/db", &before), 0);
    idle_ns = ctime_ns("b/idle");
    assert_int_equal(in_place_compare(f->c, &f->err), 0);
    assert_int_equal(in_place_change(f->c, 0), IN_PLACE_UNKNOWN);
    assert_true(local_copy_result(f->c, 0)->recent_bytes >= MIB);

    seen_ns = ctime_ns("a/db");
    assert_int_equal(in_place_begin(f->c, &f->err), 0);
    assert_true(ctime_ns("a/db") > seen_ns);
    seen_ns = ctime_ns("a/db");
    assert_int_equal(in_place_end(f->c, &f->err), 0);
    assert_int_equal(in_place_finish(f->c, &f->err), 0);
    assert_true(ctime_ns("a/db") > seen_ns && ctime_ns("b/idle") == idle_ns);
    assert_int_equal(stat("a/db", &after), 0);
    assert_memory_equal(&before.st_mtim, &after.st_mtim, sizeof(after.st_mtim));
    assert_false(local_copy_result(f->c, 0)->changed_in_pause);
    assert_int_equal(in_place_change(f->c, 1), IN_PLACE_UNCHANGED);
    munmap(map, MIB);
}

/* A file with two names is never busy, so the test need not wait for it to age. */
static void partial_copy_has_only_busy_files_and_notices_other_changes(void **state)
{
    struct fixture *f = with_ctimes(state);
    SW_CLEANUP(sw_buf_fini) struct sw_buf list = SW_BUF_INIT;
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    const char *copy;
    char *map;

    put("a/photo", 0, 10, 'x');
    assert_true(link("a/photo", "a/link") == 0 && mkdir("a/dir", 0700) == 0);
    put("a/dir/db", 0, MIB, 'x');
    fd = open("a/dir/db", O_RDWR);
    map = mmap(NULL, MIB, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    map[0] = '1';
    f->quiet_s = 3600;
    f->a_may_freeze = true;
    scan(f);
    local_copy_set_partial(f->c);
    assert_true(local_copy_prepare(f->c, &f->err) == 0 && local_copy_needs_pause(f->c));
    map[0] = '2';
    assert_true(local_copy_final_pass(f->c, &f->err) == 0 && local_copy_finish(f->c, &f->err) == 0);
    munmap(map, MIB);
    assert_string_equal(local_copy_result(f->c, 0)->path, "a");
    assert_int_equal(sw_file_read(local_copy_busy_files(f->c, 0), MIB, &list, &f->err), 0);
    assert_string_equal(sw_buf_str(&list), "./dir/db");
    copy = sw_buf_str(&list) + sizeof("./dir/db");
    assert_int_equal(list.len, sizeof("./dir/db") + strlen(copy) + 1);
    assert_same("a/dir/db", copy);

    put("a/dir/db", MIB, 1, '3');
    put("b/new", 0, 1, 'x');
    assert_int_equal(in_place_compare(f->c, &f->err), 0);
    assert_int_equal(in_place_change(f->c, 0), IN_PLACE_UNCHANGED);
    assert_int_equal(in_place_change(f->c, 1), IN_PLACE_CHANGED);
    put("a/photo", 0, 1, 'y');
    assert_int_equal(in_place_compare(f->c, &f->err), 0);
    assert_int_equal(in_place_change(f->c, 0), IN_PLACE_CHANGED);
}

static void canceled_copy_fails(void **state)
{
    struct fixture *f = *state;

    begin(f);
    local_copy_cancel(f->c);
    assert_int_equal(local_copy_final_pass(f->c, &f->err), SW_E_CANCELED);
}

/* Return: that of the system call, which may fail because of an earlier change. */
static int change_at_random(struct fixture *f)
{
    static const char *const paths[] = { "a/1", "a/2", "a/3", "a/4", "a/1/x", "a/2/y" };
    static const int sizes[] = { 100, 300000, MIB, MIB, 20 * MIB };
    const char *path = paths[rand_r(&f->seed) % 6], *other = paths[rand_r(&f->seed) % 6];
    const int limit = sizes[rand_r(&f->seed) % 5];
    const int offset = rand_r(&f->seed) % limit, len = rand_r(&f->seed) % 200000;

    switch (rand_r(&f->seed) % 12) {
    case 0:
        return remove(path);
    case 1:
        return mkdir(path, 0755);
    case 2:
        return rename(path, other);
    case 3:
        return link(path, other);
    case 4:
        return symlink("nowhere", path);
    case 5:
        return chmod(path, 0700 | (len & 077));
    case 6:
    case 7:
        return truncate(path, offset);
    default:
        put(path, offset, len, rand_r(&f->seed) % 3);
        return 0;
    }
}

static void copy_equals_the_source_after_random_changes_between_passes(void **state)
{
    struct fixture *f = *state;

    for (unsigned round = 0; round < 20; round++) {
        f->previous[0][0] = '\0';
        begin(f);
        for (unsigned i = 1; i < 40; i++) {
            (void)change_at_random(f);
            if (i % 10 == 0)
                assert_int_equal(local_copy_final_pass(f->c, &f->err), 0);
        }
        assert_int_equal(pause_and_finish(f)[0], 'a');
    }
}

#define T(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(idle_volume_is_copied_once_and_without_a_pause),
        T(change_that_keeps_size_and_mtime_is_noticed),
        T(store_to_a_mapped_page_that_was_dirty_is_noticed),
        T(open_file_with_a_recent_write_gets_no_fingerprint),
        T(volume_that_changes_after_its_scan_is_copied_too),
        T(live_volume_is_not_copied),
        T(child_process_reports_results_and_errors),
        T(each_volume_can_be_copied_to_its_own_place),
        T(volume_that_is_read_in_place_keeps_its_fingerprint_unless_it_changes),
        T(mapped_file_gets_a_new_ctime_before_and_after_the_paused_pass),
        T(partial_copy_has_only_busy_files_and_notices_other_changes),
        T(canceled_copy_fails),
        T(copy_equals_the_source_after_random_changes_between_passes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
