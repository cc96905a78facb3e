/* SPDX-License-Identifier: Apache-2.0
 * The gzip stream of an upload, checked with zlib. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>
#include <zlib.h>

#include "agent/image/registry/helper/gzip.h"
#include "common/base/id.h"
#include "common/crypto/secret.h"

#define MOST ((2 << 20) + 5)

static uint8_t plain[MOST], packed[MOST], unpacked[MOST + 1];

static int file_of(const void *data, size_t n)
{
    int fd = memfd_create("data", MFD_CLOEXEC);

    assert_int_equal(pwrite(fd, data, n, 0), n);
    return fd;
}

static void check_round_trip(size_t size)
{
    int fd = file_of(plain, size);
    struct gzip_stream *g;
    struct sw_err err;
    char digest[GZIP_DIGEST_SIZE], expected[GZIP_DIGEST_SIZE] = "sha256:";
    uint8_t sum[SW_SHA256_BYTES];
    size_t len = 0;
    gzFile reader;

    assert_int_equal(gzip_stream_new(&g, fd, size, &err), 0);
    assert_int_equal(gzip_stream_read(g, packed, 7), 7);
    gzip_stream_rewind(g);
    for (ssize_t n; (n = gzip_stream_read(g, packed + len, 1000)) != 0; len += (size_t)n)
        assert_true(n > 0);
    sw_sha256(packed, len, sum);
    sw_hex(sum, sizeof(sum), expected + 7);
    assert_int_equal(gzip_stream_digest(g, digest), len);
    assert_string_equal(digest, expected);
    assert_int_equal(gzip_stream_consumed(g), size);
    reader = gzdopen(file_of(packed, len), "r");
    assert_int_equal(gzread(reader, unpacked, sizeof(unpacked)), size);
    assert_false(gzdirect(reader));
    assert_memory_equal(unpacked, plain, size);
    assert_int_equal(gzclose(reader), Z_OK);
    gzip_stream_free(g);
    close(fd);
}

static void output_decompresses_to_the_file(void **state)
{
    (void)state;
    for (size_t i = 0; i < MOST; i++)
        plain[i] = (uint8_t)(i / 1000);
    check_round_trip(0);
    check_round_trip(1 << 20);
    check_round_trip(MOST);
}

static void short_file_is_an_error(void **state)
{
    int fd = file_of("abc", 3);
    struct gzip_stream *g;
    struct sw_err err;

    (void)state;
    assert_int_equal(gzip_stream_new(&g, fd, 4, &err), 0);
    assert_true(gzip_stream_read(g, packed, 100) < 0);
    gzip_stream_free(g);
    close(fd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(output_decompresses_to_the_file),
        cmocka_unit_test(short_file_is_an_error),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
