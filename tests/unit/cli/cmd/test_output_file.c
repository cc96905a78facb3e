/* SPDX-License-Identifier: Apache-2.0
 * Each test runs in a temporary directory of its own. */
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

#include "cli/cmd/output_file.h"
#include "common/base/alloc.h"
#include "common/io/file.h"

static char directory[64];
static struct sw_err err;

static int setup(void **state)
{
    (void)state;
    umask(022);
    strcpy(directory, "/tmp/swarm-output-XXXXXX");
    return mkdtemp(directory) != NULL ? chdir(directory) : -1;
}

/* Fails if a temporary file is left. */
static int teardown(void **state)
{
    (void)state;
    (void)unlink("file");
    (void)unlink("link");
    return rmdir(directory);
}

static void save(const char *path, unsigned flags, const char *text)
{
    assert_int_equal(output_file_save(path, flags, text, strlen(text), &err), 0);
}

static void write_without_commit(unsigned flags)
{
    SW_CLEANUP(output_file_fini) struct output_file f = { 0 };

    assert_int_equal(output_file_open(&f, "file", flags, &err), 0);
    assert_int_equal(output_file_write(&f, "part", 4, &err), 0);
}

static mode_t mode_of(const char *path)
{
    struct stat st;

    return lstat(path, &st) == 0 ? st.st_mode : 0;
}

static void expect(const char *path, mode_t mode, const char *text)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf content = SW_BUF_INIT;

    assert_int_equal(mode_of(path), S_IFREG | mode);
    assert_int_equal(sw_file_read(path, 100, &content, &err), 0);
    assert_string_equal(sw_buf_str(&content), text);
}

static void mode_is_kept_unless_the_output_is_private(void **state)
{
    (void)state;
    save("file", 0, "first");
    expect("file", 0644, "first");
    assert_int_equal(chmod("file", 0660), 0);
    save("file", 0, "2");
    expect("file", 0660, "2");
    save("file", OUTPUT_PRIVATE, "3");
    expect("file", 0600, "3");
}

static void failure_leaves_the_path_unchanged(void **state)
{
    (void)state;
    write_without_commit(0);
    write_without_commit(OUTPUT_EXCLUSIVE);
    assert_int_equal(mode_of("file"), 0);
    save("file", OUTPUT_EXCLUSIVE, "old");
    write_without_commit(0);
    write_without_commit(OUTPUT_PRIVATE);
    assert_int_equal(output_file_save("file", OUTPUT_EXCLUSIVE, "x", 1, &err), -EEXIST);
    expect("file", 0644, "old");
}

static void links_are_followed_unless_the_output_is_private(void **state)
{
    (void)state;
    assert_int_equal(symlink("file", "link"), 0);
    save("link", 0, "first");
    save("link", OUTPUT_PRIVATE, "secret");
    expect("file", 0644, "first");
    expect("link", 0600, "secret");
    assert_int_equal(unlink("link"), 0);
    assert_int_equal(link("file", "link"), 0);
    save("link", 0, "2");
    expect("file", 0644, "2");
}

static void fifo_is_written_in_place(void **state)
{
    SW_CLEANUP(sw_close_ptr) int reader = -1;
    char text[8] = "";

    (void)state;
    assert_int_equal(mkfifo("file", 0600), 0);
    assert_int_equal(symlink("file", "link"), 0);
    reader = open("file", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    save("file", OUTPUT_PRIVATE, "a");
    save("link", OUTPUT_PRIVATE, "b");
    save("file", 0, "c");
    assert_int_equal(read(reader, text, sizeof(text) - 1), 3);
    assert_string_equal(text, "abc");
}

static void link_to_a_descriptor_continues_at_its_offset(void **state)
{
    SW_CLEANUP(sw_close_ptr) int fd = open("file", O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/proc/self/fd/%d", fd);

    (void)state;
    assert_int_equal(symlink(path, "link"), 0);
    save(path, 0, "a");
    save("link", OUTPUT_PRIVATE, "b");
    expect("file", 0644, "ab");
    assert_true(S_ISLNK(mode_of("link")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)
        T(mode_is_kept_unless_the_output_is_private),       T(failure_leaves_the_path_unchanged),
        T(links_are_followed_unless_the_output_is_private), T(fifo_is_written_in_place),
        T(link_to_a_descriptor_continues_at_its_offset),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
