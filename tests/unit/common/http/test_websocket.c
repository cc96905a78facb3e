/* SPDX-License-Identifier: Apache-2.0
 * The examples of RFC 6455 sections 1.3 and 5.7, and frames that arrive in pieces. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/http/websocket.h"

static void handshake_matches_the_rfc_example(void **state)
{
    char out[WEBSOCKET_ACCEPT_MAX];

    (void)state;
    assert_true(websocket_accept("dGhlIHNhbXBsZSBub25jZQ==", out));
    assert_string_equal(out, "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=");
    assert_false(websocket_accept("short", out));
    assert_false(websocket_accept(NULL, out));
}

static void length_uses_the_shortest_encoding(void **state)
{
    uint8_t head[WEBSOCKET_HEAD_MAX];

    (void)state;
    assert_int_equal(websocket_head(head, WEBSOCKET_DATA, 5), 2);
    assert_memory_equal(head, "\x82\x05", 2);
    assert_int_equal(websocket_head(head, WEBSOCKET_DATA, 256), 4);
    assert_memory_equal(head, "\x82\x7e\x01\x00", 4);
    assert_int_equal(websocket_head(head, WEBSOCKET_DATA, 65536), 10);
    assert_memory_equal(head, "\x82\x7f\x00\x00\x00\x00\x00\x01\x00\x00", 10);
    assert_int_equal(websocket_head(head, WEBSOCKET_CLOSE, 0), 2);
    assert_memory_equal(head, "\x88\x00", 2);
}

/* Reads a text frame "Hello", a ping, a continuation frame "!" and a close frame, @step bytes at a
 * time. */
static void read_in_steps(size_t step)
{
    uint8_t bytes[] = "\x01\x85\x37\xfa\x21\x3d\x7f\x9f\x4d\x51\x58"
                      "\x89\x81\x00\x00\x00\x00p"
                      "\x80\x81\x01\x00\x00\x00 "
                      "\x88\x80\x01\x02\x03\x04";
    struct websocket_reader r = { 0 };
    char text[16] = "";
    char pings[4] = "";
    unsigned closed = 0;

    for (size_t at = 0; at < sizeof(bytes) - 1; at += step) {
        size_t len = step < sizeof(bytes) - 1 - at ? step : sizeof(bytes) - 1 - at;
        struct websocket_piece piece;
        uint8_t *p = bytes + at;
        int more;

        while ((more = websocket_read(&r, &p, &len, &piece)) > 0) {
            if (piece.kind == WEBSOCKET_DATA)
                strncat(text, (char *)piece.data, piece.len);
            if (piece.kind == WEBSOCKET_PING)
                strncat(pings, (char *)piece.data, piece.len);
            closed += piece.kind == WEBSOCKET_CLOSE && piece.ends;
        }
        assert_int_equal(more, 0);
    }
    assert_string_equal(text, "Hello!");
    assert_string_equal(pings, "p");
    assert_int_equal(closed, 1);
}

static void frames_are_reassembled_at_any_split(void **state)
{
    (void)state;
    for (size_t step = 1; step < 40; step++)
        read_in_steps(step);
}

static void invalid_frames_are_refused(void **state)
{
    static const char *const bad[] = {
        "\x82\x01zzzzz",             /* without a mask */
        "\xc2\x81zzzzz",             /* a reserved bit is set */
        "\x83\x81zzzzz",             /* unknown opcode */
        "\x89\xfe\x01\x01zzzzzzzzz", /* oversized ping */
    };

    (void)state;
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        struct websocket_reader r = { 0 };
        struct websocket_piece piece;
        uint8_t bytes[16] = { 0 };
        uint8_t *p = bytes;
        size_t len = sizeof(bytes);

        memcpy(bytes, bad[i], strlen(bad[i]));
        assert_true(websocket_read(&r, &p, &len, &piece) < 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(handshake_matches_the_rfc_example),
        cmocka_unit_test(length_uses_the_shortest_encoding),
        cmocka_unit_test(frames_are_reassembled_at_any_split),
        cmocka_unit_test(invalid_frames_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
