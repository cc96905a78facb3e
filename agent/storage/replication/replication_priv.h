/* SPDX-License-Identifier: Apache-2.0
 * replication_priv.h - declarations shared by the files of agent/storage/replication that run on the loop. */
#ifndef SWARM_AGENT_STORAGE_REPLICATION_REPLICATION_PRIV_H
#define SWARM_AGENT_STORAGE_REPLICATION_REPLICATION_PRIV_H

#include "agent/storage/replication/drbd/status.h"
#include "agent/storage/replication/kernels.h"
#include "agent/storage/replication/replication.h"
#include "agent/storage/replication/step.h"
#include "agent/storage/replication/watch/watch.h"
#include "agent/volume/replicated.h"
#include "common/base/list.h"
#include "common/io/timer.h"
#include "common/io/work.h"

struct replication {
    struct replication_options o;
    struct sw_list copies;
    struct sw_timer poll;
    bool wanted;          /* the leader sends orders, which may be empty */
    bool foreign_devices; /* other software uses DRBD */
    int lock;             /* drbd_device.lock; -1: not opened yet */
    bool locked;
    uint64_t written_ms; /* loop time at which a volume was last seen to be written */

    /* report.c */
    struct sw_work *probe;
    uint64_t next_probe_ms; /* loop time */
    bool probed;
    struct sw_err unsupported; /* the result of the last probe; its code is 0 after a success */
    uint64_t free_bytes;
    struct kernel_release kernel_without_drbd;
    Swarm__V1__ReplicaReports *sent; /* NULL: the leader needs a report */
};

/* What file system steps have achieved, until it is in the record. */
struct copy_results {
    bool formatted;
    uint64_t copied_in;
    uint64_t copied_out;
};

struct copy_failure {
    enum replica_step step; /* REPLICA_WAIT: none */
    unsigned count;
    uint64_t retry_ms; /* loop time */
    struct sw_err err;
};

struct volume_copy {
    struct sw_list link;
    struct replication *all;
    char id[REPLICA_ID_CHARS + 1];
    struct drbd_device device;
    Swarm__V1__ReplicaOrder *order;   /* the latest; NULL: the copy is taken down */
    Swarm__V1__ReplicaRecord *record; /* never NULL */
    Swarm__V1__ReplicaNote note;
    uint64_t image_bytes;
    uint64_t needed_bytes; /* as in ReplicaReport */
    bool mounted;
    bool fs_error;
    bool usable;
    bool rolled_back; /* with the machine, and not taken down since */

    struct sw_work *device_job;    /* nothing is observed while it runs */
    enum replica_step device_step; /* of that job */
    struct sw_work *fs_job;        /* it may block until a later device job */
    bool resizing;       /* that job is REPLICA_RESIZE, during which the files are usable */
    bool fs_job_is_void; /* the device was abandoned meanwhile, so its success means nothing */
    struct copy_results unsaved;
    struct copy_failure failure;
    Swarm__V1__ReplicaReport *report; /* of the last observation; NULL: nothing to report */
    struct copy_watch watch;

    /* volume.c */
    struct volume_replica volume;
    char *path;
    struct volume_staging *staging;        /* during REPLICA_COPY_OUT */
    struct volume_replacement replacement; /* its done() is NULL unless one is running */
    struct replace_job *waiting; /* its job, while that waits for the volume to grow; or NULL */
    uint64_t waiting_until_ms;   /* loop time */
    struct volume_marker marker;
    uint64_t marker_mount_id; /* of the mount in which @marker was read; 0: it may have changed */
};

#define copy_of(l) sw_list_entry(l, struct volume_copy, link)

/* replication.c */
void replication_poll_soon(struct replication *all);
/** replication_free_minor() - a device number that no copy has. */
unsigned replication_free_minor(const struct replication *all);

/* copy.c */
/** copy_load() - add the copy @id to the list, with what is stored about it. */
struct volume_copy *copy_load(struct replication *all, const char *id);
void copy_free(struct volume_copy *c);
/** copy_set_order() - @order is copied, and may be NULL. */
void copy_set_order(struct volume_copy *c, const Swarm__V1__ReplicaOrder *order);
/** copy_note_rollback() - see replication_note_rollback(). */
void copy_note_rollback(struct volume_copy *c);
/** copy_advance() - decide on the status @s, which was read in this turn of the loop, and start the step. */
void copy_advance(struct volume_copy *c, const struct drbd_status *s);
/** copy_is_busy() - whether a file system step is running or its result is not stored yet. */
bool copy_is_busy(const struct volume_copy *c);
/** copy_is_damaged() - whether the last attempt to mount it has found that it needs a repair. */
bool copy_is_damaged(const struct volume_copy *c);

/* volume.c */
/** copy_publish() - update the entry in agent/volume. Call it whenever c->order is replaced. */
void copy_publish(struct volume_copy *c);
void copy_unpublish(struct volume_copy *c);
/** copy_read_marker() - begin to read the marker of a usable copy, unless it is known, or continue a
 * replacement that has waited for the volume to grow. */
void copy_read_marker(struct volume_copy *c);
bool copy_is_in_use(const struct volume_copy *c);
/** copy_in_begin(), copy_out_begin() - prepare the conversion of a local volume, or to one, for the job @j.
 * Return: 0 or a negative code. */
[[nodiscard]] int copy_in_begin(const struct volume_copy *c, struct replica_job *j,
                                struct sw_err *err);
[[nodiscard]] int copy_out_begin(struct volume_copy *c, struct replica_job *j, struct sw_err *err);
/** copy_remove_converted() - remove the local volume whose files the copy has, once the leader has committed
 * the conversion. */
void copy_remove_converted(const struct volume_copy *c);

/* report.c */
#define REPLICATION_PROBE_MS 10000
/** replication_check_supported() - may this node create, attach and connect copies? Return: 0 or a negative
 * code. */
[[nodiscard]] int replication_check_supported(const struct replication *all, struct sw_err *err);
/** replication_probe() - begin to check the machine's support and free space, if that is due. */
void replication_probe(struct replication *all);
void copy_update_report(struct volume_copy *c, const struct drbd_status *s,
                        const struct replica_facts *f, Swarm__V1__ReplicaReport__Status status);
/** replication_report() - send the reports if they have changed. */
void replication_report(struct replication *all);

#endif
