/* SPDX-License-Identifier: Apache-2.0
 * write_limit.h - how fast one node may write into the log: PACE_BYTES in PACE_NS.
 *
 * A token bucket, kept as the time at which it is full again. Its size, the burst, is what a node
 * that has been quiet may write at once. */
#ifndef SWARM_MANAGER_DISPATCHER_WRITE_LIMIT_H
#define SWARM_MANAGER_DISPATCHER_WRITE_LIMIT_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/time.h"

#define PACE_BYTES ((size_t)64 * 1024)
#define PACE_NS    (10 * SW_NS_PER_S)

struct pace {
    int64_t full_ns; /* monotonic; 0 is full */
};

/** pace_allows() - @bytes fit now. More than @burst_bytes do when the bucket is full. */
bool pace_allows(const struct pace *p, size_t bytes, size_t burst_bytes);
/** pace_charge() - they were written. No write counts less than 256 bytes. */
void pace_charge(struct pace *p, size_t bytes);

#endif
