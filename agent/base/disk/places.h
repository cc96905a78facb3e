/* SPDX-License-Identifier: Apache-2.0
 * places.h - the directories of the node's state and volumes, and the file systems that hold them. */
#ifndef SWARM_AGENT_BASE_DISK_PLACES_H
#define SWARM_AGENT_BASE_DISK_PLACES_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#define DISK_MOUNTS_MAX 32

enum disk_place_kind {
    DISK_PLACE_STATE, /* the state directory itself */
    DISK_PLACE_CONTAINERS,
    DISK_PLACE_IMAGES,
    DISK_PLACE_BUILD,
    DISK_PLACE_MANAGER,
    DISK_PLACE_REPLICATED,
    DISK_PLACE_PLUGINS,
    DISK_PLACE_BACKUP,
    DISK_PLACE_VOLUMES, /* the directory of the volumes */
    DISK_PLACE_VOLUME,
};

struct disk_mount {
    char *mount_point;
    const char *path; /* of its first place */
    dev_t device;     /* 0: unknown */
    bool holds_state; /* the state directory or the containers */
};

struct disk_place {
    enum disk_place_kind kind;
    char *path;
    char *volume;                   /* its name, for DISK_PLACE_VOLUME */
    const struct disk_mount *mount; /* NULL: it does not exist, or there are too many mounts */
};

struct disk_places {
    struct disk_place *v;
    size_t n;
    struct disk_mount mounts[DISK_MOUNTS_MAX];
    size_t n_mounts;
    const char *left_out;  /* the path of a place for whose mount there was no room, or NULL */
    atomic_size_t current; /* index of the place that disk_places_locate() is examining */
};

/** disk_places_new() - the places of the state. @state_dir is copied. Release the result with
 * disk_places_free(). */
struct disk_places *disk_places_new(const char *state_dir);
void disk_places_free(struct disk_places *p); /* NULL is legal */
/** disk_places_add_volume() - @name and the directory @path of its files are copied. */
void disk_places_add_volume(struct disk_places *p, const char *name, const char *path);
/** disk_places_on() - a copy of the places that are on @mount_point, without mounts. Release it with
 * disk_places_free(). */
struct disk_places *disk_places_on(const struct disk_places *p, const char *mount_point);

/** disk_places_locate() - fill in the mounts, one for each file system. A place that cannot be examined is
 * its own mount. This may hang. Meanwhile, another thread may read @p->current and the paths.
 * syscalls: statx */
void disk_places_locate(struct disk_places *p);

#endif
