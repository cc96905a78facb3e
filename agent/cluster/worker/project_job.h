/* SPDX-License-Identifier: Apache-2.0
 * project_job.h - the update of one project mount, as a job for a thread. Private to the folder. */
#ifndef SWARM_AGENT_CLUSTER_WORKER_PROJECT_JOB_H
#define SWARM_AGENT_CLUSTER_WORKER_PROJECT_JOB_H

#include "agent/cluster/worker/fetched_archive.h"
#include "agent/sandbox/container.h"
#include "agent/volume/project/project.h"

struct project_job {
    struct project_update update;
    struct fetched_archive *archive; /* whose bytes @update borrows; or NULL */
    char *user;
    struct sw_strs layers; /* of the image, lowest first */
    bool needs_archive;    /* the result */
};

/** project_job_new() - a job without a version for the mount @index of @spec, which is that of a task with
 * the specification @c. Nothing is borrowed. Return: release with project_job_free(). */
struct project_job *project_job_new(const struct container_spec *spec,
                                    const Swarm__V1__ContainerSpec *c, size_t index);
/** project_job_set_archive() - give it a reference to @archive, which is complete. */
void project_job_set_archive(struct project_job *job, struct fetched_archive *archive);
/** project_job_run() - blocks. The container's user replaces the owner in the job's update, unless it is root.
 * Return: 0; the errors of project_update(). */
[[nodiscard]] int project_job_run(void *arg, struct sw_err *err);
void project_job_free(void *arg);

#endif
