/* SPDX-License-Identifier: Apache-2.0
 * locked_buf.h - a buffer for secrets that is not swapped, is excluded from core dumps, and is
 * wiped when freed. */
#ifndef SWARM_AGENT_CLUSTER_WORKER_LOCKED_BUF_H
#define SWARM_AGENT_CLUSTER_WORKER_LOCKED_BUF_H

#include <stddef.h>

#include "common/base/err.h"

struct locked_buf { /* a zeroed struct is empty */
    void *p;
    size_t len;
};

/** locked_buf_new() - a copy of @bytes, or @len zeroes when that is NULL. Return: 0 or -ENOMEM. */
[[nodiscard]] int locked_buf_new(struct locked_buf *h, const void *bytes, size_t len,
                                 struct sw_err *err);
/** locked_buf_free() - legal on a zeroed struct and twice. */
void locked_buf_free(struct locked_buf *h);

#endif
