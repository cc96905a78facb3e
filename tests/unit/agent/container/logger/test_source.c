/* SPDX-License-Identifier: Apache-2.0
 * Tests that a log is read from the saved position and across rotations. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/container/logger/source.h"
#include "common/base/buf.h"

static struct {
    char path[64];
    int dir;
    int64_t ns;
    struct logfile log;
    struct source source;
    struct sw_buf got; /* each line followed by ';', or by '|' if it is partial */
    struct sw_err err;
    bool one; /* stop after each record */
} f;

static int setup(void **state)
{
    (void)state;
    memset(&f, 0, sizeof(f));
    (void)strcpy(f.path, "/tmp/swarm-source-XXXXXX");
    assert_non_null(mkdtemp(f.path));
    f.dir = open(f.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    assert_int_equal(source_open(&f.source, f.dir, &f.err), 0);
    return 0;
}

static int teardown(void **state)
{
    char command[96];

    (void)state;
    source_close(&f.source);
    logfile_close(&f.log);
    (void)close(f.dir);
    sw_buf_fini(&f.got);
    (void)snprintf(command, sizeof(command), "rm -r %s", f.path);
    return system(command);
}

static void log_open(unsigned bytes, unsigned files)
{
    assert_int_equal(logfile_open(&f.log, f.dir, bytes, files, &f.err), 0);
}

static void log_write(const char *text, unsigned flags)
{
    logfile_write(&f.log, 1, flags, ++f.ns, text, strlen(text));
}

static bool on_line(void *arg, const struct log_line *l)
{
    (void)arg;
    sw_buf_add(&f.got, l->p, l->len);
    sw_buf_putc(&f.got, l->part_id != NULL && !l->last ? '|' : ';');
    return !f.one;
}

static int read_once(void)
{
    return source_read(&f.source, on_line, NULL, &f.err);
}

static void reads(const char *want, int end)
{
    int r;

    sw_buf_clear(&f.got);
    while ((r = read_once()) == SOURCE_MORE)
        continue;
    assert_int_equal(r, end);
    assert_string_equal(sw_buf_str(&f.got), want);
}

static void next_reader(void)
{
    source_close(&f.source);
    assert_int_equal(source_open(&f.source, f.dir, &f.err), 0);
}

static void mark_exited(void)
{
    int fd = openat(f.dir, "exit", O_CREAT | O_WRONLY | O_CLOEXEC, 0600);

    assert_true(fd >= 0);
    (void)close(fd);
}

static void next_reader_resumes_at_the_saved_position(void **state)
{
    (void)state;
    reads("", 0);
    log_open(1 << 20, 3);
    log_write("a\nb\n", 0);
    log_write("c\n", 0);
    f.one = true;
    assert_int_equal(read_once(), SOURCE_MORE);
    assert_string_equal(sw_buf_str(&f.got), "a;b;");
    source_save_position(&f.source);
    f.one = false;
    reads("c;", 0); /* then the reader crashes without saving its position */
    next_reader();
    reads("c;", 0);
    source_save_position(&f.source);
    next_reader();
    reads("", 0);
    log_write("d", 0);
    mark_exited();
    reads("d;", SOURCE_END);
}

static void rotated_files_are_read_in_order(void **state)
{
    (void)state;
    log_open(64, 9); /* two records each */
    log_write("a1\n", 0);
    log_write("a2\n", 0);
    reads("a1;a2;", 0);
    source_save_position(&f.source);
    next_reader();
    log_write("b1\n", 0);
    log_write("b2\n", 0);
    log_write("c1\n", 0);
    reads("b1;b2;c1;", 0);
    assert_int_equal(f.source.lost, 0);
}

static void bytes_lost_to_rotation_are_counted(void **state)
{
    (void)state;
    log_open(64, 2);
    log_write("a1\n", 0);
    reads("a1;", 0);
    source_save_position(&f.source);
    log_write("a2\n", 0); /* still read, because the file is held open */
    for (char c = 'b'; c < 'f'; c++) {
        const char text[] = { c, '1', '\n', '\0' };

        log_write(text, 0);
        log_write(text, 0);
    }
    reads("a2;d1;d1;e1;e1;", 0);
    assert_int_equal(f.source.lost, 2 * 2 * (16 + 3 + 4));
    f.source.lost = 0;
    source_close(&f.source); /* a new reader no longer finds that file */
    assert_int_equal(source_open(&f.source, f.dir, &f.err), 0);
    reads("d1;d1;e1;e1;", 0);
    assert_true(f.source.lost > 0);
}

static void partial_line_is_resent_from_its_start(void **state)
{
    (void)state;
    log_open(1 << 20, 3);
    log_write("a\n", 0);
    reads("a;", 0);
    source_save_position(&f.source);
    log_write("long", LOGFILE_PARTIAL);
    reads("long|", 0);
    source_save_position(&f.source);
    next_reader();
    log_write("er\nb\n", 0);
    reads("long|er;b;", 0);
    source_save_position(&f.source);
    next_reader();
    reads("", 0);
}

static void truncated_file_is_read_from_its_start(void **state)
{
    (void)state;
    log_open(1 << 20, 3);
    log_write("a\n", 0);
    reads("a;", 0);
    assert_int_equal(ftruncate(f.log.fd, 0), 0);
    log_write("b\nc\n", 0);
    reads("b;c;", 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)
        T(next_reader_resumes_at_the_saved_position), T(rotated_files_are_read_in_order),
        T(bytes_lost_to_rotation_are_counted),        T(partial_line_is_resent_from_its_start),
        T(truncated_file_is_read_from_its_start),
#undef T
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
