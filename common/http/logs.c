/* SPDX-License-Identifier: Apache-2.0 */
#include "common/http/logs.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/parse.h"

int docker_query_time(const struct http_request *req, const char *name, int64_t *out,
                      struct sw_err *err)
{
    const char *text = http_query(req, name);
    char *end;
    double s;

    *out = 0;
    if (text == NULL || text[0] == '\0')
        return 0;
    s = strtod(text, &end);
    if (*end != '\0' || !(s >= 0 && s <= 9e9))
        return sw_err_set(err, SW_E_INVALID, "invalid value for \"%s\": %s", name, text);
    *out = (int64_t)(s * 1e9);
    if (text[strspn(text, "0123456789.")] == '\0') {
        const char *fraction = strchr(text, '.');

        /* A double cannot hold nanosecond precision, which clients need to resume after their last
         * line. */
        *out = sw_int_or(text, 0) * 1000000000;
        if (fraction != NULL)
            *out += (int64_t)(strtod(fraction, NULL) * 1e9 + 0.5);
    }
    return 0;
}

int docker_log_query(const struct http_request *req, struct docker_log_query *out,
                     struct sw_err *err)
{
    const char *tail = http_query(req, "tail");

    *out = (struct docker_log_query){
        .follow = http_query_bool(req, "follow", false),
        .want_stdout = http_query_bool(req, "stdout", false),
        .want_stderr = http_query_bool(req, "stderr", false),
        .timestamps = http_query_bool(req, "timestamps", false),
        .details = http_query_bool(req, "details", false),
        .tail = -1,
    };
    if (!out->want_stdout && !out->want_stderr)
        return sw_err_set(err, SW_E_INVALID, "Bad parameters: you must choose at least one stream");
    if (tail != NULL && tail[0] != '\0' && strcmp(tail, "all") != 0 &&
        http_query_int(req, "tail", -1, &out->tail, err) < 0)
        return err->code;
    if (docker_query_time(req, "since", &out->since_ns, err) < 0)
        return err->code;
    return docker_query_time(req, "until", &out->until_ns, err);
}

void docker_log_start(struct http_request *req, bool tty)
{
    http_stream_start(req, 200,
                      tty ? "application/vnd.docker.raw-stream"
                          : "application/vnd.docker.multiplexed-stream");
}

size_t docker_log_write(struct http_request *req, unsigned stream, bool tty, const char *prefix,
                        const void *data, size_t len)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    size_t total = strlen(prefix) + len;
    uint8_t head[8] = { (uint8_t)stream,
                        0,
                        0,
                        0,
                        (uint8_t)(total >> 24),
                        (uint8_t)(total >> 16),
                        (uint8_t)(total >> 8),
                        (uint8_t)total };

    if (!tty)
        sw_buf_add(&b, head, sizeof(head));
    sw_buf_puts(&b, prefix);
    sw_buf_add(&b, data, len);
    return http_stream_write(req, b.data, sw_buf_failed(&b) ? 0 : b.len);
}
