/* SPDX-License-Identifier: Apache-2.0
 * task_stream.h - the assignments that one node has yet to get. Pure.
 *
 * Only the keys of changed tasks are kept, and a task is encoded when it is sent. The keys that
 * were marked together form a batch, which may span several messages. What the tasks of one service
 * and specification have in common is encoded once for all nodes and sent once to each. */
#ifndef SWARM_MANAGER_DISPATCHER_TASK_STREAM_H
#define SWARM_MANAGER_DISPATCHER_TASK_STREAM_H

#include "common/base/buf.h"
#include "manager/view/key_queue.h"
#include "manager/view/view.h"
#include "swarm/v1/dispatcher.pb-c.h"

#define TASK_STREAM_COMMON_MAX 256 /* entries of Assignments.common that a node keeps */

/* The encoded entries of Assignments.common. {0} is an empty cache. */
struct spec_cache {
    struct sw_map entries;
    size_t bytes;
    size_t n_kept; /* entries after the last sweep */
    uint64_t last_id;
};

struct task_stream { /* {0} has nothing to send */
    bool all;        /* the next batch is the complete assignment */
    struct keys marked;
    struct sw_map is_marked;
    struct keys batch;
    size_t sent;        /* keys of @batch */
    struct keys common; /* ids that the node has, oldest first */
};

/** spec_cache_clear() - free all entries. The cache stays usable, and does not use an id again.
 */
void spec_cache_clear(struct spec_cache *cache);

/** task_stream_reset() - free everything; the node is assumed to know nothing. */
void task_stream_reset(struct task_stream *ts);
/** task_stream_mark() - the task has changed or is gone. If far more keys are waiting than the node
 * has tasks (@n_tasks), the node gets the complete assignment instead. */
void task_stream_mark(struct task_stream *ts, uint64_t task, size_t n_tasks);
bool task_stream_is_pending(const struct task_stream *ts);

struct task_stream_source {
    const struct view *view;
    const struct view_node *node;
    struct spec_cache *cache;
};

/** task_stream_write() - append SessionDown.assignments to @out until it has about @limit_bytes.
 * @work: increased by the units used, as in catalog_work().
 * Return: 0; -ENOMEM, after which the stream must be reset. */
[[nodiscard]] int task_stream_write(struct task_stream *ts, const struct task_stream_source *from,
                                    struct sw_buf *out, size_t limit_bytes, size_t *work);

#endif
