/* SPDX-License-Identifier: Apache-2.0
 * parallel.h - run the parts of one operation on up to IMAGE_LANES threads, called lanes. */
#ifndef SWARM_AGENT_IMAGE_PARALLEL_H
#define SWARM_AGENT_IMAGE_PARALLEL_H

#include <stddef.h>

#include "common/base/err.h"

struct parallel_job {
    size_t n; /* number of parts */
    /** run() - process part @i on the thread of @lane. Return: 0 or < 0. */
    int (*run)(void *arg, unsigned lane, size_t i, struct sw_err *err);
    void (*end)(void *arg, unsigned lane); /* the last call on each thread; may be NULL */
    void *arg;
    int cancel_fd; /* eventfd that is signaled when a part fails, to stop the others */
};

/** parallel_run() - blocks until all threads have ended. Return: 0, or the first error. */
int parallel_run(const struct parallel_job *job, struct sw_err *err);

#endif
