/* SPDX-License-Identifier: Apache-2.0
 * health.h - checks that this node can run tasks, and tells the leader when the list of its
 * problems (agent/base/problem) has changed.
 *
 * The checks cover the state directory, free disk space (agent/base/disk), the node's database, the
 * container runtime, the policy file and the supply of file descriptors, processes and memory.
 * agent/net reports the problems of networks itself. */
#ifndef SWARM_AGENT_CLUSTER_ADAPTERS_HEALTH_H
#define SWARM_AGENT_CLUSTER_ADAPTERS_HEALTH_H

#include "common/base/err.h"

struct container_host;
struct ctr_table;
struct disk_monitor;
struct health; /* opaque */
struct sqlite3;
struct uv_loop_s;
struct volumes;
struct worker;

struct health_options { /* all borrowed */
    struct uv_loop_s *loop;
    const char *state_dir;
    const char *policy; /* path; may be NULL */
    struct container_host *host;
    struct ctr_table *containers;
    struct sqlite3 *db;
    const struct volumes *volumes;
    struct worker *worker; /* may be NULL */
    unsigned disk_threshold_percent;
    /** on_change() - the list that problem_describe() gives has changed. */
    void (*on_change)(void *arg);
    /** on_disk_usage() - on_usage() of agent/base/disk/disk.h. */
    void (*on_disk_usage)(void *arg);
    void *arg;
};

/** health_new() - start the checks now, and then periodically. on_change() is not called from inside
 * this call. Release the result with health_free(). */
struct health *health_new(const struct health_options *o);
void health_free(struct health *h);
/** health_task_failed() - a task has failed or was rejected, perhaps through a fault of the node.
 * This brings the next check forward and includes the container runtime in it. */
void health_task_failed(struct health *h);
/** health_disks() - borrowed until health_free(). */
const struct disk_monitor *health_disks(const struct health *h);

#endif
