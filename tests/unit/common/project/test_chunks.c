/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/project/chunks.h"

static uint8_t noise[1 << 19];
static const uint8_t zeros[SW_CHUNK_BYTES_MAX + 1];

/* If these change, a deploy of unchanged files restarts their services. */
static void chunks_end_where_they_always_have(void **state)
{
    static const size_t lengths[] = { 67278, 24039, 131072, 28416, 81136 };
    size_t at = 0;

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(lengths); at += lengths[i++])
        assert_int_equal(sw_chunk_length(noise + at, sizeof(noise) - at), lengths[i]);
    assert_int_equal(sw_chunk_length(noise + 100, sizeof(noise) - 100), lengths[0] - 100);
    assert_int_equal(sw_chunk_length(noise, 512), 512);
    assert_int_equal(sw_chunk_length(zeros, sizeof(zeros)), 131072);
}

static void streams_are_expanded_one_after_another(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf streams = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    const uint8_t *at;
    struct sw_err err;

    (void)state;
    sw_chunk_compress(noise, SW_CHUNK_BYTES_MAX, &streams);
    sw_chunk_compress("end", 3, &streams);
    at = streams.data;
    assert_int_equal(sw_chunk_expand(&at, streams.data + streams.len, &out, &err), 0);
    assert_int_equal(sw_chunk_expand(&at, streams.data + streams.len, &out, &err), 0);
    assert_ptr_equal(at, streams.data + streams.len);
    assert_memory_equal(out.data, noise, SW_CHUNK_BYTES_MAX);
    assert_string_equal((char *)out.data + SW_CHUNK_BYTES_MAX, "end");
}

static void empty_large_and_incomplete_chunks_are_refused(void **state)
{
    static const struct {
        size_t len, missing;
    } cases[] = { { 0, 0 }, { sizeof(zeros), 0 }, { 100, 1 } };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf stream = SW_BUF_INIT;
        SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
        const uint8_t *at;
        struct sw_err err;

        sw_chunk_compress(zeros, cases[i].len, &stream);
        at = stream.data;
        assert_int_equal(sw_chunk_expand(&at, at + stream.len - cases[i].missing, &out, &err),
                         SW_E_INVALID);
    }
}

static void part_of_an_archive_is_no_index_whatever_it_begins_with(void **state)
{
    static const uint8_t data[512] = "swarm-chunks-v1\n";

    (void)state;
    assert_int_equal(sw_chunk_index_count(data, 16 + 3 * 32), 3);
    assert_int_equal(sw_chunk_index_count(data, 512), 0);
    assert_int_equal(sw_chunk_index_count(zeros, 16 + 3 * 32), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(chunks_end_where_they_always_have),
        cmocka_unit_test(streams_are_expanded_one_after_another),
        cmocka_unit_test(empty_large_and_incomplete_chunks_are_refused),
        cmocka_unit_test(part_of_an_archive_is_no_index_whatever_it_begins_with),
    };
    uint32_t x = 1;

    for (size_t i = 0; i < sizeof(noise); i++)
        noise[i] = (x = x * 1103515245 + 12345) >> 24;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
