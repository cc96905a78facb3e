/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/service/log_order.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"

#define HEAD_BYTES offsetof(struct log_line, data) /* stored before the data of each line */

static struct log_line first_line(const struct log_queue *q)
{
    struct log_line line;

    memcpy(&line, q->buf.data + q->at, HEAD_BYTES);
    line.data = q->buf.data + q->at + HEAD_BYTES;
    return line;
}

static bool goes_before(const struct log_queue *a, const struct log_queue *b)
{
    int64_t a_ns = first_line(a).ns;
    int64_t b_ns = first_line(b).ns;

    return a_ns != b_ns ? a_ns < b_ns : a->rank < b->rank;
}

static void heap_add(struct log_order *o, struct log_queue *q)
{
    size_t i = o->n++;

    for (; i > 0 && goes_before(q, o->heap[(i - 1) / 2]); i = (i - 1) / 2)
        o->heap[i] = o->heap[(i - 1) / 2];
    o->heap[i] = q;
}

static void heap_replace_top(struct log_order *o, struct log_queue *q)
{
    size_t i = 0;

    for (size_t child = 1; child < o->n; child = 2 * i + 1) {
        if (child + 1 < o->n && goes_before(o->heap[child + 1], o->heap[child]))
            child++;
        if (!goes_before(o->heap[child], q))
            break;
        o->heap[i] = o->heap[child];
        i = child;
    }
    o->heap[i] = q;
}

static void queue_clear(struct log_queue *q)
{
    sw_buf_fini(&q->buf);
    q->at = 0;
}

int log_order_push(struct log_order *o, struct log_queue *q, const struct log_line *line)
{
    bool was_empty = log_queue_bytes(q) == 0;

    if (q->at > q->buf.len / 2) {
        sw_buf_consume(&q->buf, q->at);
        q->at = 0;
    }
    sw_array_reserve(o->heap, o->n, o->cap);
    if (sw_buf_reserve(&q->buf, HEAD_BYTES + line->len) == NULL)
        return -ENOMEM;
    sw_buf_add(&q->buf, line, HEAD_BYTES);
    if (line->len > 0)
        sw_buf_add(&q->buf, line->data, line->len);
    o->bytes += HEAD_BYTES + line->len;
    if (was_empty)
        heap_add(o, q);
    return 0;
}

struct log_queue *log_order_peek(const struct log_order *o, struct log_line *line)
{
    if (o->n == 0)
        return NULL;
    *line = first_line(o->heap[0]);
    return o->heap[0];
}

void log_order_pop(struct log_order *o)
{
    struct log_queue *q = o->heap[0];
    size_t size = HEAD_BYTES + first_line(q).len;

    q->at += size;
    o->bytes -= size;
    if (log_queue_bytes(q) == 0) {
        queue_clear(q);
        q = o->heap[--o->n];
    }
    if (o->n > 0)
        heap_replace_top(o, q);
}

void log_order_fini(struct log_order *o)
{
    for (size_t i = 0; i < o->n; i++)
        queue_clear(o->heap[i]);
    sw_free(o->heap);
    *o = (struct log_order){ 0 };
}
