/* SPDX-License-Identifier: Apache-2.0
 * sample.h - reads the cgroups of the tasks that the leader asks for. One loop thread. */
#ifndef SWARM_AGENT_CLUSTER_WORKER_SAMPLE_H
#define SWARM_AGENT_CLUSTER_WORKER_SAMPLE_H

#include "swarm/v1/dispatcher.pb-c.h"

#define WORKER_SAMPLE_MAX 64 /* tasks; see SessionDown.sample */

struct worker;

struct worker_samples {
    Swarm__V1__TaskUsageReport report; /* points into the arrays below */
    Swarm__V1__TaskUsage *pointers[WORKER_SAMPLE_MAX];
    Swarm__V1__TaskUsage tasks[WORKER_SAMPLE_MAX];
};

/** worker_sample() - read the usage of the first WORKER_SAMPLE_MAX of the @n @tasks, and leave out
 * those that are not running. It allocates nothing. Return: the report in @out. */
Swarm__V1__TaskUsageReport *worker_sample(struct worker *w, const uint64_t *tasks, size_t n,
                                          struct worker_samples *out);

#endif
