/* SPDX-License-Identifier: Apache-2.0
 * replicated.h - the replicated volumes of which this node has a copy, as containers and the API see them.
 * agent/storage/replication maintains the list. local_volume_find() never returns them. Loop thread only. */
#ifndef SWARM_AGENT_VOLUME_REPLICATED_H
#define SWARM_AGENT_VOLUME_REPLICATED_H

#include "agent/volume/volume.h"

#define VOLUME_REPLICATED_DRIVER "replicated"

struct volume_request;

/* Both directories must stay until done() is called. */
struct volume_replacement {
    const char *from; /* the directory with the new files, which are copied */
    const char
        *keep;    /* an empty directory that first gets a synced copy of the old files, or NULL */
    bool discard; /* the volume may have files */
    /** done() - called once, never inside replace_files(). @err is NULL on success. */
    void (*done)(void *arg, const struct sw_err *err);
    void *arg;
};

/* Pointers to this struct are borrowed and valid until the next iteration of the loop. */
struct volume_replica {
    struct sw_list link;
    const char *name;
    const char *path; /* of its files, which exist only while it is mounted */
    const char *peer; /* the hostname of the other node, or "" */
    Swarm__V1__Label *const *labels;
    size_t n_labels;
    uint64_t size_bytes;
    uint64_t mount_id; /* random; changes whenever it is mounted */
    bool primary;
    bool converting; /* from or to the local volume of the same name */
    /** is_usable() - whether the files are mounted, current and not frozen at this moment. */
    bool (*is_usable)(const struct volume_replica *v);
    /** replace_files() - replace the files atomically and durably. No container gets the volume meanwhile,
     * and the caller stops those that have it. @r is copied.
     * Return: 0, and r->done will be called; as volume_replica_check_usable(); -EAGAIN. */
    int (*replace_files)(struct volume_replica *v, const struct volume_replacement *r,
                         struct sw_err *err);
};

/** volume_replica_find() - Return: NULL if there is none, or if @all is NULL. */
struct volume_replica *volume_replica_find(const struct volumes *all, const char *name);
/** volume_replica_in_effect() - the same, but NULL if @name stands for a local volume here. A node may have
 * both, and the replicated one takes precedence only on its primary. */
struct volume_replica *volume_replica_in_effect(const struct volumes *all, const char *name);
void volume_replicas_each(const struct volumes *all,
                          void (*visit)(void *arg, const struct volume_replica *v), void *arg);
/** volume_replica_check_usable() - may v->path be opened now? It can freeze later, so only other threads
 * and processes may read below it. Return: 0; SW_E_PRECONDITION on the standby; SW_E_UNAVAILABLE. */
int volume_replica_check_usable(const struct volume_replica *v, struct sw_err *err);

/* ---- for agent/storage/replication ---- */

/** volume_replica_publish() - add @v, which is borrowed until sw_list_del(&v->link), or announce that it has
 * changed. Its link must be initialized. */
void volume_replica_publish(struct volumes *all, struct volume_replica *v);
/** volume_replica_is_acquired() - whether a container has got the volume @name from this process and
 * has not exited. Its sandbox need not exist yet. */
bool volume_replica_is_acquired(const struct volumes *all, const char *name);
/** volume_remove_converted() - remove the local volume @name, whose containers now get the replicated one.
 * It is not reported as removed by a user, which would let the tasks of a restored store start empty.
 * Return: 0; -errno. */
int volume_remove_converted(struct volumes *all, const char *name, struct sw_err *err);

/* ---- for the mounts of containers ---- */

/** volume_replica_acquire() - add a part to @r that ends when the volume @name is usable, or with an error
 * after four minutes. The volume need not be known yet. volume_replicas_release() must follow. */
void volume_replica_acquire(struct volumes *all, const char *name, const char *owner,
                            struct volume_request *r);
/** volume_replicas_release() - release the volumes of @owner; with NULL, those of all owners. */
void volume_replicas_release(struct volumes *all, const char *owner);

#endif
