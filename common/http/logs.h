/* SPDX-License-Identifier: Apache-2.0
 * logs.h - what the log endpoints of services, tasks and containers share: the question, and the
 * frames of the answer. Source: Docker Engine API 1.44, "Attach to a container". */
#ifndef SWARM_COMMON_HTTP_LOGS_H
#define SWARM_COMMON_HTTP_LOGS_H

#include "common/http/http.h"

struct docker_log_query {
    bool follow, want_stdout, want_stderr, timestamps, details;
    int64_t since_ns, until_ns; /* 0: not given */
    int64_t tail;               /* < 0: all */
};

/** docker_query_time() - parse the parameter @name as seconds since 1970, with a fraction.
 * @out: nanoseconds; 0 if it is absent. Return: 0; SW_E_INVALID. */
[[nodiscard]] int docker_query_time(const struct http_request *req, const char *name, int64_t *out,
                                    struct sw_err *err);
/** docker_log_query() - from the request's parameters. Return: 0; SW_E_INVALID. */
[[nodiscard]] int docker_log_query(const struct http_request *req, struct docker_log_query *out,
                                   struct sw_err *err);
/** docker_log_start() - begin the answer; @tty: lines come as they are, without frames. */
void docker_log_start(struct http_request *req, bool tty);
/**
 * docker_log_write() - @prefix and @data as one frame
 * @stream: 1 stdout, 2 stderr
 * Return: as http_stream_write().
 */
size_t docker_log_write(struct http_request *req, unsigned stream, bool tty, const char *prefix,
                        const void *data, size_t len);

#endif
