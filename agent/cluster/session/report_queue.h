/* SPDX-License-Identifier: Apache-2.0
 * report_queue.h - task statuses that wait to be sent, as messages of bounded size. Pure. */
#ifndef SWARM_AGENT_CLUSTER_SESSION_REPORT_QUEUE_H
#define SWARM_AGENT_CLUSTER_SESSION_REPORT_QUEUE_H

#include <stdbool.h>

#include "common/base/buf.h"
#include "common/base/list.h"
#include "swarm/v1/dispatcher.pb-c.h"

#define REPORT_PIECE_BYTES ((size_t)32 * 1024) /* a message ends with the status that passes this */
#define REPORT_QUEUE_BYTES ((size_t)256 * 1024 * 1024)

struct report_queue {
    struct sw_list pieces;
    size_t bytes;
};

void report_queue_init(struct report_queue *q);
/** report_queue_clear() - discard all statuses and free their memory. The queue stays usable. */
void report_queue_clear(struct report_queue *q);
bool report_queue_is_empty(const struct report_queue *q);
/** report_queue_add() - @status is copied. Return: 0; -ENOMEM, also if REPORT_QUEUE_BYTES are
 * waiting. The queue must then be cleared. */
[[nodiscard]] int report_queue_add(struct report_queue *q, uint64_t task,
                                   const Swarm__V1__TaskStatus *status);
/** report_queue_take() - remove the oldest statuses and append them to @out as one encoded NodeUp.
 * The queue must not be empty. Return: 0 or -ENOMEM. */
[[nodiscard]] int report_queue_take(struct report_queue *q, struct sw_buf *out);

#endif
