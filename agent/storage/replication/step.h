/* SPDX-License-Identifier: Apache-2.0
 * step.h - carry out one step of decision.h. The functions that return int block. */
#ifndef SWARM_AGENT_STORAGE_REPLICATION_STEP_H
#define SWARM_AGENT_STORAGE_REPLICATION_STEP_H

#include "agent/storage/replication/decision/decision.h"
#include "agent/storage/replication/drbd/filesystem.h"
#include "agent/storage/replication/files.h"

/* It owns all its members, so that its thread may outlive the copy. */
struct replica_job {
    struct replica_decision decision;
    struct drbd_device device;
    Swarm__V1__ReplicaOrder *order;   /* NULL if the copy has none */
    Swarm__V1__ReplicaRecord *record; /* what the step stores, if it stores one */
    char *bundles, *cgroup_parent;    /* see container_stop_all() */
    char *files;                      /* the directory to copy from, copy to or sync; or NULL */
    bool repair;                      /* REPLICA_MOUNT: see drbd_fs_mount() */

    /* Results, also of a step that has failed. */
    bool stored;           /* @record is on the disk */
    uint64_t position_kib; /* for REPLICA_CLOSE and REPLICA_EXAMINE */
    uint64_t image_bytes;
    uint64_t needed_bytes; /* REPLICA_FORMAT: the volume is too small, and needs this size */
    struct drbd_fs_mounted file_system;
    uint64_t generation, parent; /* see drbd_read_generation() */
};

/** replica_step_name() - static; for messages. */
const char *replica_step_name(enum replica_step step);

/** replica_job_run(), replica_job_free() - for struct sw_work_ops, with a struct replica_job. */
[[nodiscard]] int replica_job_run(void *job, struct sw_err *err);
void replica_job_free(void *job);

/** replica_fail_io() - kill the containers that use the primary @d, and make all its I/O fail. It can then
 * be unmounted even if it was suspended. Return: 0; a negative code, and it can be repeated. */
[[nodiscard]] int replica_fail_io(const struct drbd_device *d, const char *bundles,
                                  const char *cgroup_parent, struct sw_err *err);

#endif
