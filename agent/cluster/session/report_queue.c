/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/session/report_queue.h"

#include <errno.h>

#include "common/base/alloc.h"
#include "proto/pb.h"
#include "proto/pb_field.h"

#define NODE_UP_STATUS 2 /* the field number */

struct piece {
    struct sw_list link;
    struct sw_buf update; /* an encoded StatusUpdate; concatenation adds to its `tasks` */
};

void report_queue_init(struct report_queue *q)
{
    sw_list_init(&q->pieces);
    q->bytes = 0;
}

static void piece_free(struct report_queue *q, struct piece *p)
{
    q->bytes -= p->update.len;
    sw_list_del(&p->link);
    sw_buf_fini(&p->update);
    sw_free(p);
}

void report_queue_clear(struct report_queue *q)
{
    sw_list_each_safe(l, &q->pieces) piece_free(q, sw_list_entry(l, struct piece, link));
}

bool report_queue_is_empty(const struct report_queue *q)
{
    return sw_list_empty(&q->pieces);
}

int report_queue_add(struct report_queue *q, uint64_t task, const Swarm__V1__TaskStatus *status)
{
    Swarm__V1__StatusUpdate update = SWARM__V1__STATUS_UPDATE__INIT;
    Swarm__V1__TaskStatusReport report = SWARM__V1__TASK_STATUS_REPORT__INIT;
    Swarm__V1__TaskStatusReport *reports = &report;
    struct piece *p = NULL;
    size_t before;
    int r;

    if (q->bytes >= REPORT_QUEUE_BYTES)
        return -ENOMEM;
    if (!sw_list_empty(&q->pieces))
        p = sw_list_entry(q->pieces.prev, struct piece, link);
    if (p == NULL || p->update.len >= REPORT_PIECE_BYTES) {
        p = sw_calloc(1, sizeof(*p));
        sw_list_push_back(&q->pieces, &p->link);
    }
    report.task = task;
    report.status = (Swarm__V1__TaskStatus *)(uintptr_t)status; /* it is only read */
    update.n_tasks = 1;
    update.tasks = &reports;
    before = p->update.len;
    r = pb_pack(&update, &p->update);
    q->bytes += p->update.len - before;
    return r;
}

int report_queue_take(struct report_queue *q, struct sw_buf *out)
{
    struct piece *p = sw_list_entry(q->pieces.next, struct piece, link);
    size_t start = pb_begin_field(out, NODE_UP_STATUS);

    sw_buf_add(out, p->update.data, p->update.len);
    pb_end_field(out, start);
    piece_free(q, p);
    return sw_buf_failed(out) ? -ENOMEM : 0;
}
