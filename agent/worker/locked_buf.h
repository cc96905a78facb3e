/* SPDX-License-Identifier: Apache-2.0
 * locked_buf.h - bytes that are not swapped, not in a core file, and wiped at the end. */
#ifndef SWARM_AGENT_WORKER_LOCKED_BUF_H
#define SWARM_AGENT_WORKER_LOCKED_BUF_H

#include <stddef.h>

#include "common/base/err.h"

struct held { /* zeroed: nothing */
    void *p;
    size_t len;
};

/** held_new() - a copy of @bytes, or @len zeroes when that is NULL. Return: 0 or -ENOMEM. */
int held_new(struct held *h, const void *bytes, size_t len, struct sw_err *err);
/** held_free() - legal on a zeroed struct and twice. */
void held_free(struct held *h);

#endif
