/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/build/buildkit/filesync/files_tree.h"
#include "common/base/macro.h"
#include "common/io/remove.h"
#include "tests/unit/agent/build/buildkit/fake_folder.h"

struct fixture {
    char dir[64];
    char a[80], b[80];
    char a_files[96], b_files[96];
    struct fake_folder folder;
    size_t asked; /* files requested in the last sync */
    struct sw_err err;
};

static int setup(void **state)
{
    struct fixture *f = test_calloc(1, sizeof(*f));

    (void)snprintf(f->dir, sizeof(f->dir), "/tmp/test_files.XXXXXX");
    assert_non_null(mkdtemp(f->dir));
    (void)snprintf(f->a, sizeof(f->a), "%s/a", f->dir);
    (void)snprintf(f->b, sizeof(f->b), "%s/b", f->dir);
    (void)snprintf(f->a_files, sizeof(f->a_files), "%s/files", f->a);
    (void)snprintf(f->b_files, sizeof(f->b_files), "%s/files", f->b);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(sw_remove_tree(f->dir, &f->err), 0);
    test_free(f);
    return 0;
}

static struct files_tree *open_tree(struct fixture *f, const char *dir, const char *like)
{
    const struct files_tree_options o = { .dir = dir, .like = like, .max_bytes = 100u << 20 };
    struct files_tree *t = NULL;

    assert_int_equal(files_tree_open(&t, &o, &f->err), 0);
    return t;
}

/* Sends the files in chunks, interleaving two at a time. */
static void send_tree(struct fixture *f, struct files_tree *t, const size_t *asked, size_t n)
{
    for (size_t i = 0; i < n; i += 2) {
        const size_t pair = SW_MIN(n - i, (size_t)2);
        size_t sent[2] = { 0 };
        char *bytes[2] = { NULL };

        for (size_t k = 0; k < pair; k++)
            bytes[k] = fake_bytes(&f->folder, asked[i + k]);
        for (size_t k = 0, open = pair; open > 0; k = (k + 1) % pair) {
            const size_t size = f->folder.v[asked[i + k]].size;
            const size_t len = SW_MIN(size - SW_MIN(sent[k], size), (size_t)5000);

            if (sent[k] > size)
                continue;
            assert_int_equal(
                files_tree_data(t, (uint32_t)asked[i + k], bytes[k] + sent[k], len, &f->err), 0);
            sent[k] += len > 0 ? len : 1;
            open -= len == 0;
        }
        free(bytes[0]);
        free(bytes[1]);
    }
}

static void sync_to(struct fixture *f, const char *dir, const char *like)
{
    struct files_tree *t = open_tree(f, dir, like);
    size_t asked[FAKE_FILES] = { 0 };
    struct packet_stat s;
    bool ask;

    f->asked = 0;
    for (size_t i = 0; i < f->folder.n; i++) {
        fake_stat(&f->folder, i, &s);
        if (files_tree_add(t, &s, &ask, &f->err) < 0)
            fail_msg("%s", f->err.msg);
        if (ask)
            asked[f->asked++] = i;
    }
    assert_int_equal(files_tree_end(t, &f->err), 0);
    send_tree(f, t, asked, f->asked);
    assert_false(files_tree_waits(t));
    if (files_tree_finish(t, &f->err) < 0)
        fail_msg("%s", f->err.msg);
    files_tree_free(t);
}

static void directory_tracks_random_changes(void **state)
{
    struct fixture *f = *state;

    for (unsigned i = 0; i < 400; i++) {
        f->folder.random = i + 1;
        fake_change(&f->folder);
        sync_to(f, f->a, NULL);
        fake_check(&f->folder, f->a_files);
    }
}

static void unchanged_files_are_linked_from_another_entry(void **state)
{
    struct fixture *f = *state;
    struct fake_folder before;
    char gone[96];

    for (unsigned i = 0; i < 100; i++) {
        f->folder.random = i + 1;
        fake_change(&f->folder);
        sync_to(f, f->a, NULL);
        before = f->folder;
        fake_change(&f->folder);
        sync_to(f, f->b, f->a);
        fake_check(&f->folder, f->b_files);
        fake_check(&before, f->a_files); /* untouched */
        (void)snprintf(gone, sizeof(gone), "%s", f->b);
        assert_int_equal(sw_remove_tree(gone, &f->err), 0);
    }
}

static void only_changed_files_are_requested(void **state)
{
    struct fixture *f = *state;

    fake_add(&f->folder, "d", S_IFDIR | 0755, 0);
    fake_add(&f->folder, "d/big", S_IFREG | 0644, 50000);
    fake_add(&f->folder, "d/empty", S_IFREG | 0644, 0);
    fake_add(&f->folder, "one", S_IFREG | 0644, 1);
    sync_to(f, f->a, NULL);
    assert_int_equal(f->asked, 2);
    sync_to(f, f->a, NULL);
    assert_int_equal(f->asked, 0);
    sync_to(f, f->b, f->a);
    assert_int_equal(f->asked, 0);
    fake_add(&f->folder, "one", S_IFREG | 0644, 1);
    sync_to(f, f->a, NULL);
    assert_int_equal(f->asked, 1);
    fake_check(&f->folder, f->a_files);
}

/* With SOURCE_DATE_EPOCH and the like, the content can change while mtime and size do not. */
static void file_with_epoch_mtime_is_always_requested(void **state)
{
    struct fixture *f = *state;

    fake_add(&f->folder, "f", S_IFREG | 0644, 10)->mtime_ns = 0;
    sync_to(f, f->a, NULL);
    fake_add(&f->folder, "f", S_IFREG | 0644, 10)->mtime_ns = 0;
    sync_to(f, f->a, NULL);
    assert_int_equal(f->asked, 1);
    fake_check(&f->folder, f->a_files);
}

static void complete_files_are_kept_after_an_abort(void **state)
{
    struct fixture *f = *state;
    struct files_tree *t;
    struct packet_stat s;
    uint64_t bytes;
    bool ask;

    for (unsigned i = 0; i < 40; i++)
        fake_change(&f->folder);
    fake_add(&f->folder, "0", S_IFREG | 0644, 10);
    fake_add(&f->folder, "00", S_IFREG | 0644, 10);
    sync_to(f, f->a, NULL);
    fake_add(&f->folder, "0", S_IFREG | 0644, 10);
    fake_add(&f->folder, "00", S_IFREG | 0644, 10);
    t = open_tree(f, f->a, NULL);
    for (size_t i = 0; i < 2; i++) {
        fake_stat(&f->folder, i, &s);
        assert_int_equal(files_tree_add(t, &s, &ask, &f->err), 0);
        assert_true(ask);
    }
    send_tree(f, t, (const size_t[]){ 0 }, 1);
    assert_int_equal(files_tree_data(t, 1, "half", 4, &f->err), 0);
    assert_false(files_tree_size(f->a, &bytes));
    assert_int_equal(files_tree_give_up(t, &f->err), 0);
    files_tree_free(t);
    assert_true(files_tree_size(f->a, &bytes));
    sync_to(f, f->a, NULL);
    assert_int_equal(f->asked, 1);
    fake_check(&f->folder, f->a_files);
}

static void exceeding_the_size_limit_leaves_a_valid_cache(void **state)
{
    struct fixture *f = *state;
    struct packet_stat s;
    struct files_tree *t;
    bool ask;

    fake_add(&f->folder, "a", S_IFREG | 0644, 10);
    fake_add(&f->folder, "b", S_IFREG | 0644, 10);
    sync_to(f, f->a, NULL);
    t = open_tree(f, f->a, NULL);
    fake_add(&f->folder, "a", S_IFREG | 0644, 10);
    fake_stat(&f->folder, 0, &s);
    assert_int_equal(files_tree_add(t, &s, &ask, &f->err), 0);
    fake_stat(&f->folder, 1, &s);
    s.size = (uint64_t)200 << 20;
    assert_int_equal(files_tree_add(t, &s, &ask, &f->err), SW_E_INVALID);
    assert_int_equal(files_tree_give_up(t, &f->err), 0);
    files_tree_free(t);
    sync_to(f, f->a, NULL);
    fake_check(&f->folder, f->a_files);
}

/* ---- invalid lists --------------------------------------------------------------------------- */

/* Entries are written "d a", "f a/b", "l a>target" (symbolic link) or "f b>a" (hard link). Returns
 * the error message for the last entry. */
static const char *refused(struct fixture *f, const char *const *v, size_t n)
{
    struct files_tree *t = open_tree(f, f->a, NULL);
    struct sw_err ignored;
    bool ask;
    int r = 0;

    for (size_t i = 0; i < n; i++) {
        const char *link = strchr(v[i], '>');
        struct packet_stat s = { .path = v[i] + 2, .link = "", .size = 1 };

        assert_int_equal(r, 0);
        s.mode = 0700 | (v[i][0] == 'd' ? S_IFDIR : v[i][0] == 'l' ? S_IFLNK : S_IFREG);
        s.path_len = link != NULL ? (size_t)(link - s.path) : strlen(s.path);
        if (link != NULL) {
            s.link = link + 1;
            s.link_len = strlen(s.link);
        }
        r = files_tree_add(t, &s, &ask, &f->err);
    }
    assert_int_equal(r, SW_E_INVALID);
    files_tree_free(t);
    assert_int_equal(sw_remove_tree(f->a, &ignored), 0);
    return f->err.msg;
}

#define REFUSED(text, ...)                                                                         \
    do {                                                                                           \
        const char *const list[] = { __VA_ARGS__ };                                                \
                                                                                                   \
        assert_non_null(strstr(refused(f, list, SW_ARRAY_LEN(list)), text));                       \
    } while (0)

static void invalid_file_lists_are_rejected(void **state)
{
    struct fixture *f = *state;
    static char longest[5000];

    memset(longest, 'a', sizeof(longest) - 1);
    longest[0] = 'f';
    longest[1] = ' ';
    REFUSED("\"/etc/passwd\": the path is absolute", "f /etc/passwd");
    REFUSED("escapes", "d ..");
    REFUSED("escapes", "f ../x");
    REFUSED("escapes", "d a", "f a/../../x");
    REFUSED("not a clean path", "d a", "f a//x");
    REFUSED("not a clean path", "f ./x");
    REFUSED("not a clean path", "d a/");
    REFUSED("invalid file name", "f ");
    REFUSED("too long", longest);
    REFUSED("its parent directory is not in the list", "f a/b");
    REFUSED("its parent directory is not in the list", "f a", "f a/b");
    REFUSED("its parent directory is not in the list", "l a>/", "f a/b");
    REFUSED("out of order", "f b", "f a");
    REFUSED("out of order", "f b", "f b");
    REFUSED("out of order", "d a", "f a-b", "f a/c");
    REFUSED("invalid symbolic link target", "l a");
    REFUSED("not an earlier entry", "f a>b");
    REFUSED("not an earlier entry", "f a>../../a");
    REFUSED("has another type", "l a>/etc", "f b>a");
}

/* A symbolic link that is already on disk must not be followed either. */
static void existing_symlink_is_not_followed(void **state)
{
    struct fixture *f = *state;
    const struct packet_stat dir = {
        .path = "d", .path_len = 1, .mode = S_IFDIR | 0755, .link = ""
    };
    const struct packet_stat file = { .path = "d/f", .path_len = 3, .mode = S_IFREG, .link = "" };
    struct files_tree *t = open_tree(f, f->a, NULL);
    char path[128];
    bool ask;

    assert_int_equal(files_tree_add(t, &dir, &ask, &f->err), 0);
    (void)snprintf(path, sizeof(path), "%s/d", f->a_files);
    assert_int_equal(rmdir(path), 0);
    assert_int_equal(symlink(f->dir, path), 0);
    assert_true(files_tree_add(t, &file, &ask, &f->err) < 0);
    (void)snprintf(path, sizeof(path), "%s/f", f->dir);
    assert_int_equal(access(path, F_OK), -1);
    files_tree_free(t);
}

static void truncated_file_is_named_in_the_error(void **state)
{
    struct fixture *f = *state;
    struct files_tree *t = open_tree(f, f->a, NULL);
    const struct packet_stat s = {
        .path = "key", .path_len = 3, .mode = S_IFREG, .size = 9, .link = ""
    };
    bool ask;

    assert_int_equal(files_tree_add(t, &s, &ask, &f->err), 0);
    assert_true(ask);
    assert_int_equal(files_tree_data(t, 0, "", 0, &f->err), SW_E_INVALID);
    assert_non_null(strstr(f->err.msg, "key: the client has sent 0 of 9 bytes"));
    files_tree_free(t);
}

static void unrequested_data_is_rejected(void **state)
{
    struct fixture *f = *state;
    struct files_tree *t = open_tree(f, f->a, NULL);
    struct packet_stat s = { .path = "a", .path_len = 1, .mode = S_IFREG, .size = 1, .link = "" };
    bool ask;

    assert_int_equal(files_tree_data(t, 0, "x", 1, &f->err), SW_E_INVALID);
    assert_int_equal(files_tree_add(t, &s, &ask, &f->err), 0);
    assert_int_equal(files_tree_data(t, 1, "x", 1, &f->err), SW_E_INVALID);
    assert_int_equal(files_tree_data(t, 0, "x", 1, &f->err), 0);
    assert_int_equal(files_tree_data(t, 0, NULL, 0, &f->err), 0);
    assert_int_equal(files_tree_data(t, 0, "x", 1, &f->err), SW_E_INVALID);
    s.path = "b";
    s.size = (uint64_t)200 << 20;
    assert_int_equal(files_tree_add(t, &s, &ask, &f->err), SW_E_INVALID);
    assert_non_null(strstr(f->err.msg, "more than 104857600 bytes"));
    files_tree_free(t);
}

#define T(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(directory_tracks_random_changes),        T(unchanged_files_are_linked_from_another_entry),
        T(only_changed_files_are_requested),       T(file_with_epoch_mtime_is_always_requested),
        T(complete_files_are_kept_after_an_abort), T(exceeding_the_size_limit_leaves_a_valid_cache),
        T(invalid_file_lists_are_rejected),        T(existing_symlink_is_not_followed),
        T(truncated_file_is_named_in_the_error),   T(unrequested_data_is_rejected),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
