/* SPDX-License-Identifier: Apache-2.0
 * usage.h - what this machine uses now, for the heartbeat. */
#ifndef SWARM_AGENT_CLUSTER_SESSION_USAGE_H
#define SWARM_AGENT_CLUSTER_SESSION_USAGE_H

#include <stdbool.h>
#include <stdint.h>

struct usage { /* counters of the sample before; zeroed at first */
    uint64_t busy;
    uint64_t total;
};

/** usage_cpu() - CPUs in use between the last sample and this one, in billionths
 * @stat: text of /proc/stat (proc(5)); waiting for disks and time given to others is not use
 *
 * Return: 0 for the first sample and for text that is malformed. Pure but for @u.
 */
int64_t usage_cpu(struct usage *u, const char *stat, unsigned cpus);
/** usage_memory() - bytes in use: MemTotal - MemAvailable of /proc/meminfo. 0: malformed. Pure. */
int64_t usage_memory(const char *meminfo);
/** usage_sample() - both, from this machine's files; 0 for what cannot be read. */
void usage_sample(struct usage *u, int64_t *nano_cpus, int64_t *memory_bytes);

#endif
