/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/tar/tar.h"

/* The callbacks record one line per entry, including its data. */
static int on_entry(void *arg, const struct tar_entry *e, struct sw_err *err)
{
    (void)err;
    sw_buf_printf(arg, "%c %s %s %o %u:%u %llu@%lld=", e->type, e->path, e->link, e->mode, e->uid,
                  e->gid, (unsigned long long)e->size, (long long)e->mtime_s);
    return 0;
}

static int on_data(void *arg, const char *data, size_t n, struct sw_err *err)
{
    (void)err;
    sw_buf_add(arg, data, n);
    return 0;
}

static int on_end(void *arg, struct sw_err *err)
{
    (void)err;
    sw_buf_putc(arg, '\n');
    return 0;
}

static int read_all(const struct sw_buf *archive, size_t step, struct sw_buf *seen,
                    struct sw_err *err)
{
    struct tar_reader r = {
        .on_entry = on_entry, .on_data = on_data, .on_end = on_end, .arg = seen
    };
    int result = 0;

    for (size_t at = 0; at < archive->len && result == 0; at += step)
        result =
            tar_push(&r, (const char *)archive->data + at, SW_MIN(step, archive->len - at), err);
    if (result == 0)
        result = tar_close(&r, err);
    tar_fini(&r);
    return result;
}

static void put(struct sw_buf *out, const struct tar_entry *e, const char *data)
{
    static const char zeros[TAR_BLOCK];

    tar_put(out, e);
    sw_buf_puts(out, data);
    sw_buf_add(out, zeros, tar_padding(strlen(data)));
}

static void archive_round_trips_with_any_chunk_size(void **state)
{
    char deep[300];
    struct tar_entry entries[] = {
        { .type = TAR_FOLDER, .path = (char[]){ "a" }, .mode = 0755, .mtime_s = 5 },
        { .type = TAR_FILE, .path = deep, .mode = 04711, .uid = 7, .gid = 3000000, .size = 5 },
        { .type = TAR_SYMLINK, .path = (char[]){ "l" }, .link = deep, .mode = 0777 },
        { .type = TAR_FILE, .path = (char[]){ "empty" }, .mode = 0600, .mtime_s = 1LL << 34 },
    };
    SW_CLEANUP(sw_buf_fini) struct sw_buf archive = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf want = SW_BUF_INIT;
    struct sw_err err;

    (void)state;
    memset(deep, 'd', sizeof(deep) - 1);
    deep[sizeof(deep) - 1] = '\0';
    for (size_t i = 0; i < SW_ARRAY_LEN(entries); i++)
        put(&archive, &entries[i], entries[i].size > 0 ? "hello" : "");
    tar_put_end(&archive);
    sw_buf_printf(&want,
                  "5 a  755 0:0 0@5=\n0 %s  4711 7:3000000 5@0=hello\n2 l %s 777 0:0 0@0=\n"
                  "0 empty  600 0:0 0@17179869184=\n",
                  deep, deep);
    for (size_t step = 1; step < 2000; step += 97) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf seen = SW_BUF_INIT;

        assert_int_equal(read_all(&archive, step, &seen, &err), 0);
        assert_string_equal(sw_buf_str(&seen), sw_buf_str(&want));
    }
}

static void damaged_or_truncated_archive_is_rejected(void **state)
{
    const struct tar_entry e = { .type = TAR_FILE, .path = (char[]){ "f" }, .size = 5 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf archive = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf seen = SW_BUF_INIT;
    struct sw_err err;

    (void)state;
    put(&archive, &e, "hello");
    archive.data[0] ^= 1;
    assert_int_equal(read_all(&archive, 512, &seen, &err), SW_E_PROTOCOL);
    archive.data[0] ^= 1;
    archive.len = TAR_BLOCK + 3;
    assert_int_equal(read_all(&archive, 512, &seen, &err), SW_E_PROTOCOL);
    assert_string_equal(err.msg, "the archive ends in the middle of a file");
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(archive_round_trips_with_any_chunk_size),
                                        cmocka_unit_test(
                                            damaged_or_truncated_archive_is_rejected) };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
