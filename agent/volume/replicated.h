/* SPDX-License-Identifier: Apache-2.0
 * replicated.h - the "replicated" driver, for agent/storage/replication, which publishes this node's copies
 * through it. Loop thread only. */
#ifndef SWARM_AGENT_VOLUME_REPLICATED_H
#define SWARM_AGENT_VOLUME_REPLICATED_H

#include "agent/volume/volume.h"

#define VOLUME_INCOMPLETE                                                                          \
    "has no files until a restore or an import finishes; if \"swarm volume restores\" shows none " \
    "in progress, repeat it"

struct volume_replica {
    struct volume base;
    const char *path; /* of its files, which exist only while it is mounted */
    const char *peer; /* the hostname of the other node, or "" */
    Swarm__V1__Label *const *labels;
    size_t n_labels;
    uint64_t size_bytes;
    uint64_t mount_id;                  /* random; changes whenever it is mounted */
    const struct volume_marker *marker; /* or NULL */
    bool primary;
    bool unmount_due; /* as in struct volume_info */
    bool converting;  /* from or to the local volume of the same name */
    /** is_usable() - whether the files are mounted, current and not frozen at this moment. */
    bool (*is_usable)(const struct volume_replica *v);
    /** replace_files() - as in struct volume_driver. */
    int (*replace_files)(struct volume_replica *v, const struct volume_replacement *r,
                         struct sw_err *err);
};

/** volume_replica_check_usable() - may v->path be opened now? It can freeze later, so only other threads
 * and processes may read below it. Return: 0; SW_E_PRECONDITION on the standby; SW_E_UNAVAILABLE. */
[[nodiscard]] int volume_replica_check_usable(const struct volume_replica *v, struct sw_err *err);

/** volume_replica_publish() - add @v as the volume @name (copied), or announce that it has changed. @v is
 * borrowed until volume_replica_unpublish(). Its base is zeroed before the first call. */
void volume_replica_publish(struct volumes *all, struct volume_replica *v, const char *name);
/** volume_replica_unpublish() - @v need not be published. */
void volume_replica_unpublish(struct volumes *all, struct volume_replica *v);
/** volume_replica_is_acquired() - whether a container has got the volume @name from this process and
 * has not exited. Its sandbox need not exist yet. */
bool volume_replica_is_acquired(const struct volumes *all, const char *name);
/** volume_remove_converted() - remove the local volume @name, whose containers now get the replicated one.
 * It is not reported as removed by a user, which would let the tasks of a restored store start empty.
 * Return: 0; -errno. */
[[nodiscard]] int volume_remove_converted(struct volumes *all, const char *name,
                                          struct sw_err *err);

#endif
