/* SPDX-License-Identifier: Apache-2.0
 * parallel.h - the parts of one operation, several at once. */
#ifndef SWARM_AGENT_IMAGE_PARALLEL_H
#define SWARM_AGENT_IMAGE_PARALLEL_H

#include <stddef.h>

#include "common/base/err.h"

struct parallel_job {
    size_t n; /* parts */
    /** run() - part @i, on the thread of @lane, which is below IMAGE_LANES. Return: 0 or < 0. */
    int (*run)(void *arg, unsigned lane, size_t i, struct sw_err *err);
    void (*end)(void *arg, unsigned lane); /* last on that thread; may be NULL */
    void *arg;
    int cancel_fd; /* eventfd: set when a part fails, so that the others end */
};

/** parallel_run() - blocks. Return: 0; the first failure. */
int parallel_run(const struct parallel_job *job, struct sw_err *err);

#endif
