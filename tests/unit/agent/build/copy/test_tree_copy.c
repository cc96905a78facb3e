/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/build/copy/tree_copy.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/build/copy/tree_digest.h"
#include "agent/build/copy/tree_walk.h"
#include "common/base/alloc.h"
#include "common/io/file.h"
#include "common/io/remove.h"

struct fixture {
    char dir[64];
    int from, to;
    struct sw_err err;
};

static void write_file(int dir, const char *name, const char *text, mode_t mode)
{
    int fd = openat(dir, name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

    assert_true(fd >= 0);
    assert_int_equal(write(fd, text, strlen(text)), strlen(text));
    assert_int_equal(fchmod(fd, mode), 0);
    (void)close(fd);
}

static int make(const char *top, const char *name)
{
    char path[96];
    int fd;

    (void)snprintf(path, sizeof(path), "%s/%s", top, name);
    assert_int_equal(mkdir(path, 0755), 0);
    fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    assert_true(fd >= 0);
    return fd;
}

/* "a" is a directory with a file and a symbolic link, "b" and "c" are hard links, "tool" is
 * setuid. */
static int setup(void **state)
{
    struct fixture *f = test_calloc(1, sizeof(*f));
    const struct timespec old[2] = { { 1000, 5 }, { 1000, 5 } };

    (void)snprintf(f->dir, sizeof(f->dir), "/tmp/test_lay.XXXXXX");
    assert_non_null(mkdtemp(f->dir));
    f->from = make(f->dir, "from");
    f->to = make(f->dir, "to");
    assert_int_equal(mkdirat(f->from, "a", 0750), 0);
    write_file(f->from, "a/file", "text", 0644);
    assert_int_equal(symlinkat("../b", f->from, "a/link"), 0);
    write_file(f->from, "b", "the same", 0640);
    assert_int_equal(linkat(f->from, "b", f->from, "c", 0), 0);
    write_file(f->from, "tool", "run", 04755);
    assert_int_equal(utimensat(f->from, "a", old, 0), 0);
    assert_int_equal(utimensat(f->from, "b", old, 0), 0);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    (void)close(f->from);
    (void)close(f->to);
    assert_int_equal(sw_remove_tree(f->dir, &f->err), 0);
    test_free(f);
    return 0;
}

static void copy_tree(struct fixture *f, const char *name, const struct tree_copy_options *o)
{
    if (tree_copy(f->from, name, o, &f->err) < 0)
        fail_msg("%s", f->err.msg);
}

static void assert_file(const struct fixture *f, const char *name, const char *text, mode_t mode)
{
    char found[64] = "";
    struct stat st;
    int fd = openat(f->to, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);

    assert_true(fd >= 0);
    assert_true(read(fd, found, sizeof(found) - 1) >= 0);
    assert_string_equal(found, text);
    assert_int_equal(fstat(fd, &st), 0);
    assert_int_equal(st.st_mode, S_IFREG | mode);
    (void)close(fd);
}

static void directory_is_copied_with_its_metadata(void **state)
{
    struct fixture *f = *state;
    char target[16] = "";
    struct stat b, c;

    copy_tree(f, "", &(struct tree_copy_options){ .to = f->to, .as = "" });
    assert_file(f, "a/file", "text", 0644);
    assert_file(f, "tool", "run", 04755);
    assert_true(readlinkat(f->to, "a/link", target, sizeof(target) - 1) > 0);
    assert_string_equal(target, "../b");
    assert_int_equal(fstatat(f->to, "b", &b, 0), 0);
    assert_int_equal(fstatat(f->to, "c", &c, 0), 0);
    assert_int_equal(b.st_ino, c.st_ino);
    assert_int_equal(b.st_nlink, 2);
    assert_int_equal(b.st_mtim.tv_sec, 1000);
    assert_int_equal(fstatat(f->to, "a", &b, 0), 0);
    assert_int_equal(b.st_mode, S_IFDIR | 0750);
    assert_int_equal(b.st_mtim.tv_nsec, 5);
}

static void directories_are_merged_and_other_entries_replaced(void **state)
{
    struct fixture *f = *state;
    char path[96];

    assert_int_equal(mkdirat(f->to, "a", 0700), 0);
    write_file(f->to, "a/own", "stays", 0600);
    write_file(f->to, "a/file", "goes", 0600);
    assert_int_equal(mkdirat(f->to, "b", 0700), 0);
    write_file(f->to, "b/inside", "goes", 0600);
    assert_int_equal(symlinkat(f->dir, f->to, "tool"), 0);
    copy_tree(f, "", &(struct tree_copy_options){ .to = f->to, .as = "" });
    assert_file(f, "a/own", "stays", 0600);
    assert_file(f, "a/file", "text", 0644);
    assert_file(f, "b", "the same", 0640);
    assert_file(f, "tool", "run", 04755);
    assert_int_equal(unlinkat(f->to, "a/own", 0), 0);
    assert_int_equal(unlinkat(f->to, "a/file", 0), 0);
    assert_int_equal(unlinkat(f->to, "a/link", 0), 0);
    assert_int_equal(unlinkat(f->to, "a", AT_REMOVEDIR), 0);
    (void)snprintf(path, sizeof(path), "%s/away", f->dir);
    assert_int_equal(mkdir(path, 0755), 0);
    assert_int_equal(symlinkat(path, f->to, "a"), 0); /* not followed */
    copy_tree(f, "", &(struct tree_copy_options){ .to = f->to, .as = "" });
    assert_file(f, "a/file", "text", 0644);
    assert_int_equal(rmdir(path), 0); /* it is empty */
}

static void name_mode_owner_and_exclusions_are_applied(void **state)
{
    struct fixture *f = *state;
    SW_CLEANUP(sw_buf_fini) struct sw_buf without = SW_BUF_INIT;
    struct stat st;

    copy_tree(f, "b",
              &(struct tree_copy_options){ .to = f->to, .as = "new", .chmod = "", .mode = 0400 });
    assert_file(f, "new", "the same", 0400);
    copy_tree(f, "b", &(struct tree_copy_options){ .to = f->to, .as = "new", .chmod = "a+x" });
    assert_file(f, "new", "the same", 0751);
    sw_buf_add(&without, "a/link\0b", 9);
    copy_tree(f, "", &(struct tree_copy_options){ .to = f->to, .as = "", .without = &without });
    assert_int_equal(faccessat(f->to, "a/file", F_OK, 0), 0);
    assert_int_equal(faccessat(f->to, "a/link", F_OK, AT_SYMLINK_NOFOLLOW), -1);
    assert_int_equal(faccessat(f->to, "b", F_OK, 0), -1);
    if (geteuid() != 0)
        skip(); /* changing the owner needs root */
    copy_tree(f, "tool", &(struct tree_copy_options){ .to = f->to, .as = "", .uid = 7, .gid = 8 });
    assert_int_equal(fstatat(f->to, "tool", &st, 0), 0);
    assert_int_equal(st.st_uid, 7);
    assert_int_equal(st.st_gid, 8);
    assert_int_equal(st.st_mode & 07777, 04755);
    assert_int_equal(fchown(f->to, 0, 9), 0);
    assert_int_equal(fchmod(f->to, 02775), 0);
    copy_tree(f, "b", &(struct tree_copy_options){ .to = f->to, .as = "mine" });
    assert_int_equal(fstatat(f->to, "mine", &st, 0), 0);
    assert_int_equal(st.st_gid, 0);
}

static void stop_flag_cancels_the_copy(void **state)
{
    struct fixture *f = *state;
    const atomic_bool stop = true;
    const struct tree_copy_options o = { .to = f->to, .as = "", .stop = &stop };

    assert_int_equal(tree_copy(f->from, "", &o, &f->err), SW_E_CANCELED);
}

/* ---- digests --------------------------------------------------------------------------------- */

static const char *sum_of(struct fixture *f, int dir, const char *name, bool kept)
{
    static char out[2][2 * SW_SHA256_BYTES + 1];
    static unsigned turn;
    const struct tree_digest_options o = { .kept = kept };
    uint8_t digest[SW_SHA256_BYTES];
    struct sw_sha256 s;
    char *hex = out[turn++ % 2];

    sw_sha256_init(&s);
    assert_int_equal(tree_digest(&s, dir, name, &o, &f->err), 0);
    sw_sha256_final(&s, digest);
    for (size_t i = 0; i < sizeof(digest); i++)
        (void)snprintf(hex + 2 * i, 3, "%02x", digest[i]);
    return hex;
}

static const char *sum(struct fixture *f, bool kept)
{
    return sum_of(f, f->from, "", kept);
}

/* COPY treats the two differently, so their cache keys must differ. */
static void file_and_directory_with_only_that_file_differ(void **state)
{
    struct fixture *f = *state;

    write_file(f->to, "conf", "text", 0644);
    assert_string_not_equal(sum_of(f, f->to, "conf", false), sum_of(f, f->to, "", false));
}

static void digest_depends_on_hard_links(void **state)
{
    struct fixture *f = *state;
    char before[2 * SW_SHA256_BYTES + 1];

    write_file(f->from, "a/d", "the same", 0640);
    (void)snprintf(before, sizeof(before), "%s", sum(f, false));
    assert_int_equal(linkat(f->from, "a/d", f->to, "outside", 0), 0); /* links outside the tree */
    assert_int_equal(linkat(f->from, "b", f->to, "outside too", 0), 0);
    assert_string_equal(sum(f, false), before);
    assert_int_equal(renameat2(f->from, "b", f->from, "c", RENAME_EXCHANGE), 0);
    assert_string_equal(sum(f, false), before);
    assert_int_equal(renameat2(f->from, "c", f->from, "a/d", RENAME_EXCHANGE), 0);
    assert_string_not_equal(sum(f, false), before);
    assert_int_equal(unlinkat(f->from, "a/d", 0), 0);
    write_file(f->from, "a/d", "the same", 0640);
    assert_string_not_equal(sum(f, false), before);
}

static void digest_depends_on_content_mode_and_name_but_not_time(void **state)
{
    struct fixture *f = *state;
    char before[2 * SW_SHA256_BYTES + 1];

    (void)snprintf(before, sizeof(before), "%s", sum(f, false));
    assert_int_equal(utimensat(f->from, "a/file", NULL, 0), 0);
    assert_string_equal(sum(f, false), before);
    write_file(f->from, "a/file", "tex.", 0644);
    assert_string_not_equal(sum(f, false), before);
    write_file(f->from, "a/file", "text", 0600);
    assert_string_not_equal(sum(f, false), before);
    write_file(f->from, "a/file", "text", 0644);
    assert_string_equal(sum(f, false), before);
    assert_int_equal(renameat(f->from, "a/file", f->from, "a/File"), 0);
    assert_string_not_equal(sum(f, false), before);
}

static void stored_digest_is_valid_only_for_its_inode(void **state)
{
    struct fixture *f = *state;
    char before[2 * SW_SHA256_BYTES + 1];
    char value[64];
    struct sw_sha256 s;
    ssize_t n;
    int fd = openat(f->from, "a/file", O_RDWR | O_CLOEXEC);

    (void)snprintf(before, sizeof(before), "%s", sum(f, false));
    sw_sha256_init(&s);
    sw_sha256_add(&s, "text", 4);
    tree_digest_keep(fd, &s);
    n = fgetxattr(fd, "trusted.swarm.sum", value, sizeof(value));
    if (n < 0) { /* not root, or no xattr support */
        (void)close(fd);
        return;
    }
    assert_string_equal(sum(f, true), before);
    assert_int_equal(pwrite(fd, "TEXT", 4, 0), 4); /* an in-place change, which must never happen */
    assert_string_equal(sum(f, true), before);
    assert_string_not_equal(sum(f, false), before);
    (void)close(fd);
    write_file(f->from, "new", "TEXT", 0644); /* simulates a copy-up, which copies all attributes */
    fd = openat(f->from, "new", O_RDWR | O_CLOEXEC);
    assert_int_equal(fsetxattr(fd, "trusted.swarm.sum", value, (size_t)n, 0), 0);
    (void)close(fd);
    assert_int_equal(renameat(f->from, "new", f->from, "a/file"), 0);
    assert_string_not_equal(sum(f, true), before);
}

/* ---- trees that are large enough for several threads ----------------------------------------- */

#define FOLDERS 40
#define FILES   20

/* Each file such as "7/3" contains its own path. "7/deep/3" is a hard link to "0/3". */
static void make_large_tree(struct fixture *f)
{
    const struct timespec old[2] = { { 2000, 0 }, { 2000, 0 } };
    char name[32], first[32];

    for (int i = 0; i < FOLDERS; i++) {
        (void)snprintf(name, sizeof(name), "%d", i);
        assert_int_equal(mkdirat(f->from, name, 0755), 0);
        (void)snprintf(name, sizeof(name), "%d/deep", i);
        assert_int_equal(mkdirat(f->from, name, 0711), 0);
        for (int k = 0; k < FILES; k++) {
            (void)snprintf(name, sizeof(name), "%d/%d", i, k);
            write_file(f->from, name, name, 0644);
            (void)snprintf(name, sizeof(name), "%d/deep/%d", i, k);
            (void)snprintf(first, sizeof(first), "0/%d", k);
            assert_int_equal(linkat(f->from, first, f->from, name, 0), 0);
        }
        (void)snprintf(name, sizeof(name), "%d", i);
        assert_int_equal(utimensat(f->from, name, old, 0), 0);
    }
}

static void large_tree_is_copied_completely(void **state)
{
    struct fixture *f = *state;
    char name[32], first[32];
    struct stat st;

    make_large_tree(f);
    copy_tree(f, "", &(struct tree_copy_options){ .to = f->to, .as = "" });
    for (int i = 0; i < FOLDERS; i++) {
        for (int k = 0; k < FILES; k++) {
            (void)snprintf(name, sizeof(name), "%d/%d", i, k);
            assert_file(f, name, name, 0644);
            (void)snprintf(name, sizeof(name), "%d/deep/%d", i, k);
            (void)snprintf(first, sizeof(first), "0/%d", k);
            assert_file(f, name, first, 0644);
            assert_int_equal(fstatat(f->to, name, &st, 0), 0);
            assert_int_equal(st.st_nlink, FOLDERS + 1);
        }
        (void)snprintf(name, sizeof(name), "%d", i);
        assert_int_equal(fstatat(f->to, name, &st, 0), 0);
        assert_int_equal(st.st_mode, S_IFDIR | 0755);
        assert_int_equal(st.st_mtim.tv_sec, 2000);
    }
}

struct count {
    atomic_int entries, notes;
    const char *bad;
};

static int count_entry(void *arg, const struct tree_walk_entry *e, struct sw_err *err)
{
    struct count *c = arg;

    c->entries++;
    if (S_ISDIR(e->st->st_mode)) {
        c->notes++;
        *e->note = c;
    }
    return strcmp(e->path, c->bad) == 0 ? sw_err_set(err, SW_E_INVALID, "bad %s", e->path) : 0;
}

static void count_drop(void *note)
{
    ((struct count *)note)->notes--;
}

static void a_failure_on_any_thread_ends_the_walk(void **state)
{
    static const char *const bad[] = { "9/deep/7", "31/deep", "25" };
    struct fixture *f = *state;
    struct count c = { .bad = "" };
    const struct tree_walker how = {
        .threads = 4, .entry = count_entry, .drop = count_drop, .arg = &c
    };

    make_large_tree(f);
    assert_int_equal(tree_walk(f->from, "", &how, &f->err), 0);
    assert_int_equal(c.entries, 6 + FOLDERS * (2 + 2 * FILES));
    for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++) {
        c.bad = bad[i];
        assert_int_equal(tree_walk(f->from, "", &how, &f->err), SW_E_INVALID);
        assert_string_equal(f->err.msg + strlen("bad "), bad[i]);
        assert_int_equal(c.notes, 0);
    }
}

/* Replaces a file by rename, as a context transfer does, here keeping its size and mtime. */
static void replace(struct fixture *f, const char *name, const char *text)
{
    struct stat st;

    assert_int_equal(fstatat(f->from, name, &st, 0), 0);
    write_file(f->from, "next", text, 0644);
    assert_int_equal(utimensat(f->from, "next", (struct timespec[]){ st.st_atim, st.st_mtim }, 0),
                     0);
    assert_int_equal(renameat(f->from, "next", f->from, name), 0);
}

static void directory_notes_do_not_change_the_digest(void **state)
{
    struct fixture *f = *state;
    char before[2 * SW_SHA256_BYTES + 1];

    make_large_tree(f);
    (void)snprintf(before, sizeof(before), "%s", sum(f, false));
    assert_string_equal(sum(f, true), before); /* writes the notes */
    assert_string_equal(sum(f, true), before); /* uses the notes */
    replace(f, "33/5", "33/!");
    assert_string_not_equal(sum(f, true), before);
    assert_string_equal(sum(f, true), sum(f, false));
    replace(f, "33/5", "33/5");
    assert_string_equal(sum(f, true), before);
    assert_int_equal(renameat2(f->from, "33/5", f->from, "33/6", RENAME_EXCHANGE), 0);
    assert_string_not_equal(sum(f, true), before);
    assert_int_equal(renameat2(f->from, "33/5", f->from, "33/6", RENAME_EXCHANGE), 0);
    assert_int_equal(renameat2(f->from, "33", f->from, "34", RENAME_EXCHANGE), 0);
    assert_string_not_equal(sum(f, true), before);
}

#define T(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(directory_is_copied_with_its_metadata),
        T(directories_are_merged_and_other_entries_replaced),
        T(name_mode_owner_and_exclusions_are_applied),
        T(stop_flag_cancels_the_copy),
        T(digest_depends_on_content_mode_and_name_but_not_time),
        T(stored_digest_is_valid_only_for_its_inode),
        T(large_tree_is_copied_completely),
        T(a_failure_on_any_thread_ends_the_walk),
        T(directory_notes_do_not_change_the_digest),
        T(file_and_directory_with_only_that_file_differ),
        T(digest_depends_on_hard_links),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
