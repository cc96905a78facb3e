/* SPDX-License-Identifier: Apache-2.0
 * answer.h - what TaskAnswer.status means for a release. Pure. */
#ifndef SWARM_COMMON_RULES_SERVICE_ANSWER_H
#define SWARM_COMMON_RULES_SERVICE_ANSWER_H

#include <stdint.h>

#include "common/base/buf.h"
#include "common/base/time.h"

#define SW_LABEL_EXPECTED_STATUS "swarm.expected-status"

constexpr int64_t SW_ANSWER_LASTS_NS = 10 * SW_NS_PER_S; /* of 500, which are a broken release */
constexpr int64_t SW_ANSWER_SILENT_NS =
    5 * SW_NS_PER_S; /* after which SW_ANSWER_LATE is reported */

/* The values below those of HTTP. They are stored. */
enum sw_answer : uint32_t {
    SW_ANSWER_NONE = 0,
    SW_ANSWER_REFUSED = 1,
    SW_ANSWER_ACCEPTED = 2, /* a connection without a request */
    SW_ANSWER_NOT_HTTP = 3, /* the connection was closed, or the response has no status line */
    SW_ANSWER_LATE = 4,     /* the first try is still in progress */
};

enum sw_answer_class : uint8_t {
    SW_ANSWER_IS_GOOD,    /* accepted, a status below 500, or the expected one */
    SW_ANSWER_IS_MISSING, /* no status */
    SW_ANSWER_IS_UNAVAILABLE, /* 502, 503 and 504, which a server gives while the one behind it starts */
    SW_ANSWER_IS_ERROR,       /* any other 5xx */
};

/** sw_answer_class() - @expected is the value of SW_LABEL_EXPECTED_STATUS, or 0. */
enum sw_answer_class sw_answer_class(uint32_t status, int64_t expected);
/** sw_answer_describe() - append a clause such as "the route example.com answers with status 500". @route may be "". */
void sw_answer_describe(const char *route, uint32_t port, uint32_t status, struct sw_buf *out);

#endif
