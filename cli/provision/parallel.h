/* SPDX-License-Identifier: Apache-2.0
 * parallel.h - run the blocking steps for several machines at the same time.
 *
 * Each job is a child process with a copy of our memory, so it cannot change anything here. It may use the
 * machines that are open, but not the API client, whose connections it shares with us. */
#ifndef SWARM_CLI_PROVISION_PARALLEL_H
#define SWARM_CLI_PROVISION_PARALLEL_H

#include <stddef.h>

#include "common/base/err.h"

#define PARALLEL_JOBS 16

typedef int parallel_job(void *arg, size_t index, struct sw_err *err);

/**
 * parallel_run() - call @job for each index below @n, and wait for all of them
 * @job:     must have its own deadlines. It ends with this process
 * @results: has @n elements; set to each job's error, or to the code 0. A job is not run if its element has a
 *           code other than 0 already
 */
void parallel_run(size_t n, parallel_job *job, void *arg, struct sw_err *results);

#endif
