/* SPDX-License-Identifier: Apache-2.0
 * Tests the exact bytes that each log driver sends. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>
#include <zlib.h>

#include "agent/container/logger/deflate.h"
#include "agent/container/logger/format.h"
#include "common/base/macro.h"

#define ID    "c0ffee0123456789c0ffee0123456789c0ffee0123456789c0ffee0123456789"
#define EPOCH "e0"
#define NS    INT64_C(1798135444123456789) /* 2026-12-24T18:04:04.123456789Z */
#define MOST  4

static struct {
    Swarm__V1__LogTarget target;
    Swarm__V1__LogDriver driver;
    Swarm__V1__Label options[MOST], extra[MOST];
    Swarm__V1__Label *option_list[MOST], *extra_list[MOST];
    struct format format;
    const struct format_ops *ops;
    struct sw_buf out;
    struct sw_err err;
} f;

#define TEXT(s) ((char *)(uintptr_t)(s))

static int setup(void **state)
{
    (void)state;
    memset(&f, 0, sizeof(f));
    f.driver = (Swarm__V1__LogDriver)SWARM__V1__LOG_DRIVER__INIT;
    f.driver.options = f.option_list;
    f.target = (Swarm__V1__LogTarget)SWARM__V1__LOG_TARGET__INIT;
    f.target.driver = &f.driver;
    f.target.extra = f.extra_list;
    f.target.container_id = TEXT(ID);
    f.target.container_name = TEXT("web");
    f.target.image_id = TEXT("sha256:1234");
    f.target.image_name = TEXT("nginx:1");
    f.target.command = TEXT("nginx -g x");
    f.target.hostname = TEXT("node1");
    f.target.tag = TEXT("front");
    f.target.created_ns = INT64_C(1798135440000000000);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    format_fini(&f.format);
    sw_buf_fini(&f.out);
    return 0;
}

static void add(Swarm__V1__Label *all, Swarm__V1__Label **list, size_t *n, const char *key,
                const char *value)
{
    assert_true(*n < MOST);
    all[*n] = (Swarm__V1__Label)SWARM__V1__LABEL__INIT;
    all[*n].key = TEXT(key);
    all[*n].value = TEXT(value);
    list[*n] = &all[*n];
    (*n)++;
}

static void option(const char *key, const char *value)
{
    add(f.options, f.option_list, &f.driver.n_options, key, value);
}

static void begin(const char *driver, const char *scheme)
{
    f.ops = format_find(driver);
    assert_non_null(f.ops);
    format_fini(&f.format);
    assert_int_equal(format_init(&f.format, f.ops, &f.target, scheme, 42, EPOCH, &f.err), 0);
}

static void encodes_line(const struct log_line *l, const char *want, size_t len)
{
    sw_buf_clear(&f.out);
    f.ops->line(&f.format, l, &f.out);
    assert_int_equal(f.out.len, len);
    if (len > 0)
        assert_memory_equal(f.out.data, want, len);
}

#define ENCODES(line, want) encodes_line(line, want, sizeof(want) - 1)

static const struct log_line hello = { .p = "hello", .len = 5, .ns = NS };
static const struct log_line oops = { .p = "oops", .len = 4, .ns = NS, .err = true };
static const struct log_line empty = { .p = "", .len = 0, .ns = NS };

static void syslog_supports_local_rfc3164_and_rfc5424_formats(void **state)
{
    (void)state;
    begin("syslog", "udp");
    ENCODES(&hello, "<30>Dec 24 18:04:04 front[42]: hello\n");
    ENCODES(&oops, "<27>Dec 24 18:04:04 front[42]: oops\n");
    ENCODES(&empty, "");
    option("syslog-format", "rfc3164");
    option("syslog-facility", "local7");
    begin("syslog", "tcp");
    ENCODES(&hello, "<190>Dec 24 18:04:04 node1 front[42]: hello\n");
    f.options[0].value = TEXT("rfc5424");
    begin("syslog", "tcp");
    ENCODES(&hello, "<190>1 2026-12-24T18:04:04Z node1 front 42 front - hello\n");
    f.options[0].value = TEXT("rfc5424micro");
    begin("syslog", "tcp+tls"); /* octet counting, RFC 5425 */
    ENCODES(&hello, "64 <190>1 2026-12-24T18:04:04.123456Z node1 front 42 front - hello\n");
}

static void syslog_timestamps_use_the_local_time_zone(void **state)
{
    (void)state;
    assert_int_equal(setenv("TZ", "XST-5:30", 1), 0);
    tzset();
    option("syslog-format", "rfc5424");
    begin("syslog", "udp");
    ENCODES(&hello, "<30>1 2026-12-24T23:34:04+05:30 node1 front 42 front - hello\n");
    assert_int_equal(setenv("TZ", "UTC0", 1), 0);
    tzset();
}

#define JOURNAL_FIELDS                                                                             \
    "CONTAINER_ID=c0ffee012345\nCONTAINER_ID_FULL=" ID "\nCONTAINER_NAME=web\n"                    \
    "CONTAINER_TAG=front\nIMAGE_NAME=nginx:1\nSYSLOG_IDENTIFIER=front\n"                           \
    "CONTAINER_LOG_EPOCH=" EPOCH "\n"

static void journald_gets_the_same_fields_as_from_dockerd(void **state)
{
    const struct log_line part = {
        .p = "long", .len = 4, .ns = NS, .part_id = "p1", .part = 1, .last = false
    };
    const struct log_line last = {
        .p = "er", .len = 2, .ns = NS, .part_id = "p1", .part = 2, .last = true
    };

    (void)state;
    begin("journald", "unixgram");
    ENCODES(&hello, "PRIORITY=6\nMESSAGE=hello\n" JOURNAL_FIELDS
                    "SYSLOG_TIMESTAMP=2026-12-24T18:04:04.123456789Z\nCONTAINER_LOG_ORDINAL=1\n");
    ENCODES(&part, "PRIORITY=6\nMESSAGE=long\n" JOURNAL_FIELDS
                   "SYSLOG_TIMESTAMP=2026-12-24T18:04:04.123456789Z\nCONTAINER_LOG_ORDINAL=2\n"
                   "CONTAINER_PARTIAL_ID=p1\nCONTAINER_PARTIAL_ORDINAL=1\n"
                   "CONTAINER_PARTIAL_LAST=false\nCONTAINER_PARTIAL_MESSAGE=true\n");
    ENCODES(&last, "PRIORITY=6\nMESSAGE=er\n" JOURNAL_FIELDS
                   "SYSLOG_TIMESTAMP=2026-12-24T18:04:04.123456789Z\nCONTAINER_LOG_ORDINAL=3\n"
                   "CONTAINER_PARTIAL_ID=p1\nCONTAINER_PARTIAL_ORDINAL=2\n"
                   "CONTAINER_PARTIAL_LAST=true\n");
}

static void journald_field_names_and_multiline_values_are_encoded(void **state)
{
    (void)state;
    add(f.extra, f.extra_list, &f.target.n_extra, "__com.example-1", "a\nb");
    add(f.extra, f.extra_list, &f.target.n_extra, "...", "no name is left");
    begin("journald", "unixgram");
    ENCODES(&oops,
            "PRIORITY=3\nMESSAGE=oops\n" JOURNAL_FIELDS "COM_EXAMPLE_1\n\3\0\0\0\0\0\0\0a\nb\n"
            "SYSLOG_TIMESTAMP=2026-12-24T18:04:04.123456789Z\nCONTAINER_LOG_ORDINAL=1\n");
}

#define GELF_FIELDS                                                                                \
    ",\"_command\":\"nginx -g x\",\"_container_id\":\"" ID "\",\"_container_name\":\"web\","       \
    "\"_created\":\"2026-12-24T18:04:00Z\",\"_image_id\":\"sha256:1234\","                         \
    "\"_image_name\":\"nginx:1\",\"_tag\":\"front\""

static void gelf_message_is_escaped_json(void **state)
{
    const struct log_line odd = { .p = "\"a\\\t\1\xff\xc3\xa9", .len = 8, .ns = NS, .err = true };

    (void)state;
    add(f.extra, f.extra_list, &f.target.n_extra, "os", "linux");
    begin("gelf", "tcp"); /* over TCP, a zero byte terminates a message */
    ENCODES(&hello, "{\"version\":\"1.1\",\"host\":\"node1\",\"short_message\":\"hello\","
                    "\"timestamp\":1798135444.123,\"level\":6" GELF_FIELDS ",\"_os\":\"linux\"}\0");
    begin("gelf", "udp");
    ENCODES(&odd, "{\"version\":\"1.1\",\"host\":\"node1\","
                  "\"short_message\":\"\\\"a\\\\\\t\\u0001\xef\xbf\xbd\xc3\xa9\","
                  "\"timestamp\":1798135444.123,\"level\":3" GELF_FIELDS ",\"_os\":\"linux\"}");
    ENCODES(&empty, "");
}

static void long_gelf_message_is_split_into_chunks(void **state)
{
    static uint8_t message[1408 * 2 + 5];
    const uint8_t id[8] = { 1, 2, 3, 4, 5, 6, 7, 8 };

    (void)state;
    message[1408] = 'b';
    message[2816] = 'c';
    assert_true(gelf_chunk(message, sizeof(message), id, 0, &f.out));
    assert_int_equal(f.out.len, 1420);
    assert_memory_equal(f.out.data, "\x1e\x0f\1\2\3\4\5\6\7\10\0\3\0", 13);
    sw_buf_clear(&f.out);
    assert_true(gelf_chunk(message, sizeof(message), id, 2, &f.out));
    assert_int_equal(f.out.len, 17);
    assert_memory_equal(f.out.data, "\x1e\x0f\1\2\3\4\5\6\7\10\2\3c\0\0\0\0", 17);
    assert_false(gelf_chunk(message, sizeof(message), id, 3, &f.out));
    assert_false(gelf_chunk(message, 1408 * 128 + 1, id, 0, &f.out)); /* more than 128 chunks */
}

static void each_message_is_compressed_independently(void **state)
{
    static const int windows[] = { 15 + 16, 15 }; /* gzip, zlib */

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(windows); i++) {
        struct deflater *d = deflater_new(i == 0, 1);

        assert_non_null(d);
        for (int turn = 0; turn < 2; turn++) {
            char text[64] = "";
            z_stream z = { .next_out = (Bytef *)text, .avail_out = sizeof(text) };

            sw_buf_clear(&f.out);
            deflater_run(d, "hello hello hello", 17, &f.out);
            z.next_in = f.out.data;
            z.avail_in = (uInt)f.out.len;
            assert_int_equal(inflateInit2(&z, windows[i]), Z_OK);
            assert_int_equal(inflate(&z, Z_FINISH), Z_STREAM_END);
            assert_int_equal(inflateEnd(&z), Z_OK);
            assert_string_equal(text, "hello hello hello");
        }
        deflater_free(d);
    }
}

#define RECORD                                                                                     \
    "\x84\xac"                                                                                     \
    "container_id\xd9\x40" ID "\xae"                                                               \
    "container_name\xa4/web\xa6source\xa6stdout\xa3log\xa5hello"

static void fluentd_gets_a_batch_in_forward_mode(void **state)
{
    static const char plain[] = "\x93\xa5"
                                "front\xdd\0\0\0\1\x92\xce\x6b\x2d\x5e\x94" RECORD "\x80";
    static const char asked[] =
        "\x93\xa5"
        "front\xdd\0\0\0\1\x92\xd7\0\x6b\x2d\x5e\x94\x07\x5b\xcd\x15" RECORD "\x81\xa5"
        "chunk\xa3"
        "abc";

    (void)state;
    begin("fluentd", "tcp");
    f.ops->line(&f.format, &hello, &f.out);
    f.ops->wrap(&f.format, &f.out, 1, NULL);
    assert_int_equal(f.out.len, sizeof(plain) - 1);
    assert_memory_equal(f.out.data, plain, sizeof(plain) - 1);

    option("fluentd-sub-second-precision", "true");
    option("fluentd-request-ack", "1");
    begin("fluentd", "tcp");
    assert_true(f.format.ack);
    sw_buf_clear(&f.out);
    f.ops->line(&f.format, &hello, &f.out);
    f.ops->wrap(&f.format, &f.out, 1, "abc");
    assert_int_equal(f.out.len, sizeof(asked) - 1);
    assert_memory_equal(f.out.data, asked, sizeof(asked) - 1);
}

static void fluentd_ack_must_match_the_chunk_id(void **state)
{
    static const uint8_t answer[] = "\x81\xa3"
                                    "ack\xa3"
                                    "abc";

    (void)state;
    for (size_t n = 0; n < sizeof(answer) - 1; n++)
        assert_int_equal(fluentd_ack(answer, n, "abc"), 0);
    assert_int_equal(fluentd_ack(answer, sizeof(answer) - 1, "abc"), 1);
    assert_int_equal(fluentd_ack(answer, sizeof(answer) - 1, "abd"), -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)
        T(syslog_supports_local_rfc3164_and_rfc5424_formats),
        T(syslog_timestamps_use_the_local_time_zone),
        T(journald_gets_the_same_fields_as_from_dockerd),
        T(journald_field_names_and_multiline_values_are_encoded),
        T(gelf_message_is_escaped_json),
        T(long_gelf_message_is_split_into_chunks),
        T(each_message_is_compressed_independently),
        T(fluentd_gets_a_batch_in_forward_mode),
        T(fluentd_ack_must_match_the_chunk_id),
#undef T
    };

    (void)setenv("TZ", "UTC0", 1);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
