/* SPDX-License-Identifier: Apache-2.0
 * local.h - the "local" driver, for the code that must not get a volume of another driver: moves,
 * conversions and prunes.
 *
 * A local volume is a directory. Creation and removal are atomic renames, so a power failure leaves
 * either a complete volume or none.
 *
 * Volumes created by earlier versions have no record. They have no labels, and the driver options
 * in a container's mount apply, as they did in those versions.
 *
 * Loop thread only. Source: moby volume/local. */
#ifndef SWARM_AGENT_VOLUME_LOCAL_H
#define SWARM_AGENT_VOLUME_LOCAL_H

#include "agent/volume/volume.h"
#include "common/base/list.h"
#include "swarm/v1/volume_need.pb-c.h"

/* The progress of writing a volume's identity. Private to the folder. */
struct volume_save {
    struct sw_list link; /* volumes.unsaved or volumes.failed */
    bool written;        /* the file has volume.identity, at least in the page cache */
    bool failed;         /* the last attempt has failed */
    uint64_t revoked_id; /* the file may still have this former id; 0: none */
    int error;           /* -errno of that attempt, until a container has failed with it; or 0 */
};

struct local_volume {
    struct volume base;
    char *path;                      /* directory of its files: ".../NAME/_data" */
    Swarm__V1__VolumeRecord *record; /* never NULL */
    bool recorded; /* false if it has no readable record, as with earlier versions */
    bool missing;  /* @path did not exist when it was last checked */
    /* NULL for anonymous volumes and those with driver options. The one in @record may be older. */
    Swarm__V1__VolumeIdentity *identity;
    Swarm__V1__VolumeIdentity *durable; /* the last value that was synced; or NULL */
    struct volume_save save;
    /* need.c */
    bool standalone;                   /* it has the marker VOLUME_STANDALONE */
    Swarm__V1__StoredVolumeNeed *need; /* or NULL */
};

size_t local_volumes_count(const struct volumes *all);
const struct local_volume *local_volumes_at(const struct volumes *all,
                                            size_t i); /* sorted by name */
const struct local_volume *local_volume_find(const struct volumes *all,
                                             const char *name); /* NULL: none */
/** local_volume_folder() - the path of the host to which @v (may be NULL) is bound, borrowed; NULL if there is none,
 * or it is a system path. */
const char *local_volume_folder(const struct local_volume *v);
bool local_volume_is_anonymous(const struct local_volume *v);
/** local_volume_is_for_reader() - true if @v was created for a read-only mount of a task, and no container or
 * import could write to it since. Whatever it contains is from an image or a project. */
bool local_volume_is_for_reader(const struct local_volume *v);
/** volume_path_is_empty() - true only if @path is known to be an empty directory. */
bool volume_path_is_empty(const char *path);

/** volume_has_other_options() - true if @m asks for a driver option that the existing volume @name lacks. */
bool volume_has_other_options(const struct volumes *all, const char *name,
                              const Swarm__V1__Mount *m);

/** local_volume_has_options() - true if @v was created with each of the @n @options. */
bool local_volume_has_options(const struct local_volume *v, Swarm__V1__Label *const *options,
                              size_t n);

/** local_volume_create() - as volume_create(), but never pending, and accepts any existing volume.
 * @out: as from local_volume_find(). */
[[nodiscard]] int local_volume_create(struct volumes *all, const struct volume_wish *w,
                                      const struct local_volume **out, struct sw_err *err);
/** local_volume_remove() - as volume_remove(), but never pending. The files are deleted in the background. */
[[nodiscard]] int local_volume_remove(struct volumes *all, const char *name, bool force,
                                      struct sw_err *err);
/** local_volume_is_removable() - true if no container, move or conversion uses the volume @name. */
bool local_volume_is_removable(const struct volumes *all, const char *name);
/** local_volume_remove_unwritten() - try to remove and free @v, and tell the leader that it had no data. */
void local_volume_remove_unwritten(struct volumes *all, const struct local_volume *v);

#endif
