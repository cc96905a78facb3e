/* SPDX-License-Identifier: Apache-2.0
 * write_limit.h - rate limit for one node's writes to the Raft log: WRITE_LIMIT_BYTES per
 * WRITE_LIMIT_NS.
 *
 * It is a token bucket, stored as the time at which it will be full again. Its size, the burst, is
 * what a node that has been quiet may write at once. */
#ifndef SWARM_MANAGER_DISPATCHER_WRITE_LIMIT_H
#define SWARM_MANAGER_DISPATCHER_WRITE_LIMIT_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/time.h"

#define WRITE_LIMIT_BYTES ((size_t)64 * 1024)
#define WRITE_LIMIT_NS    (10 * SW_NS_PER_S)

struct write_limit {
    int64_t full_ns; /* monotonic; 0 means full */
};

/** write_limit_allows() - true if @bytes may be written now. A write larger than @burst_bytes is
 * allowed when the bucket is full. */
bool write_limit_allows(const struct write_limit *p, size_t bytes, size_t burst_bytes);
/** write_limit_charge() - account for a write. Each counts as at least 256 bytes. */
void write_limit_charge(struct write_limit *p, size_t bytes);

#endif
