/* SPDX-License-Identifier: Apache-2.0
 * log_order.h - merges several queues of log lines by timestamp. Pure.
 *
 * The lines of one queue keep their order, even if their timestamps go back. */
#ifndef SWARM_MANAGER_API_SERVICE_LOG_ORDER_H
#define SWARM_MANAGER_API_SERVICE_LOG_ORDER_H

#include <stddef.h>
#include <stdint.h>

#include "common/base/buf.h"

struct log_line {
    int64_t ns;      /* since 1970 */
    uint32_t stream; /* 1: stdout; 2: stderr */
    uint32_t len;
    const uint8_t *data;
};

struct log_queue {     /* initialize with {0} */
    struct sw_buf buf; /* has no memory while the queue is empty */
    size_t at;         /* offset of the first line */
    uint64_t rank;     /* of two queues whose lines have the same timestamp, the lower goes first */
};

struct log_order {           /* initialize with {0} */
    struct log_queue **heap; /* the queues that are not empty */
    size_t n, cap;
    size_t bytes; /* in all queues */
};

/** log_queue_bytes() - the size of the lines in @q, with their headers; 0 if it is empty. */
static inline size_t log_queue_bytes(const struct log_queue *q)
{
    return q->buf.len - q->at;
}

/** log_order_push() - append a copy of @line to @q, which is borrowed until it is empty again.
 * Return: 0; -ENOMEM. */
[[nodiscard]] int log_order_push(struct log_order *o, struct log_queue *q,
                                 const struct log_line *line);
/** log_order_peek() - set @line to the oldest first line of any queue. Its data is borrowed until
 * the next push or pop. Return: its queue; NULL if all are empty. */
struct log_queue *log_order_peek(const struct log_order *o, struct log_line *line);
/** log_order_pop() - remove the line that log_order_peek() returns, which must exist. */
void log_order_pop(struct log_order *o);
/** log_order_fini() - empty all queues and release the memory. */
void log_order_fini(struct log_order *o);

#endif
