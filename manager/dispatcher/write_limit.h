/* SPDX-License-Identifier: Apache-2.0
 * write_limit.h - how fast one node may write into the log: WRITE_LIMIT_BYTES in WRITE_LIMIT_NS.
 *
 * A token bucket, kept as the time at which it is full again. Its size, the burst, is what a node
 * that has been quiet may write at once. */
#ifndef SWARM_MANAGER_DISPATCHER_WRITE_LIMIT_H
#define SWARM_MANAGER_DISPATCHER_WRITE_LIMIT_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/time.h"

#define WRITE_LIMIT_BYTES ((size_t)64 * 1024)
#define WRITE_LIMIT_NS    (10 * SW_NS_PER_S)

struct write_limit {
    int64_t full_ns; /* monotonic; 0 is full */
};

/** write_limit_allows() - @bytes fit now. More than @burst_bytes do when the bucket is full. */
bool write_limit_allows(const struct write_limit *p, size_t bytes, size_t burst_bytes);
/** write_limit_charge() - they were written. No write counts less than 256 bytes. */
void write_limit_charge(struct write_limit *p, size_t bytes);

#endif
