/* SPDX-License-Identifier: Apache-2.0
 * driver.h - the operations of a volume driver, and what the volumes of all drivers have in common.
 *
 * Callers use the functions of volume.h and mounts.h, which choose the driver. A driver embeds a
 * struct volume in each of its volumes and adds it to the node's table. Loop thread only.
 *
 * Source: Driver and Volume in moby volume/volume.go. */
#ifndef SWARM_AGENT_VOLUME_DRIVER_H
#define SWARM_AGENT_VOLUME_DRIVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "common/base/err.h"
#include "swarm/v1/volume.pb-c.h"

struct volume_request; /* see mounts.h */
struct volumes;        /* all volumes of a node; opaque */

#define VOLUME_PENDING 1 /* the result comes later */
/** Called once, on the loop, never inside the call that got it. @err is NULL on success. */
typedef void volume_done(void *arg, const struct sw_err *err);

/* Pointers to this struct are borrowed and valid until the next iteration of the loop. */
struct volume {
    const struct volume_driver *driver; /* NULL while it is not in the table */
    char *name;
};

/* What a replicated volume stores about the last replacement of its files. */
struct volume_marker {
    char id[65], kept[96]; /* as in struct volume_replacement; "" or "-": none */
    bool incomplete;       /* it has no files until a replacement succeeds */
};

/* The pointers are borrowed from the volume. */
struct volume_info {
    const char *driver; /* as the API shows it; for a plugin, its name */
    Swarm__V1__Label *const *labels;
    size_t n_labels;
    /* The directory to watch for free space. NULL if the files are on a device or a file server that
     * only containers mount, or if the driver watches them itself. */
    const char *host_directory;
    const struct volume_marker *marker; /* or NULL; it may be out of date while is_busy() */
    uint64_t mount_id;      /* changes whenever the driver mounts the volume's file system again */
    bool anonymous;         /* its name was generated */
    bool missing;           /* its directory has vanished */
    bool options_in_mounts; /* it has no record, so the options in a container's mount apply */
    bool standby;           /* only another node can use its files */
    bool may_freeze;        /* I/O on its files can block, so the loop must not do any */
    bool unmount_due;       /* as for a switchover, which open files would delay */
};

struct volume_wish {
    const char *name;
    const char *driver; /* NULL or "": that of the existing volume, or else "local" */
    Swarm__V1__Label *const *labels;
    size_t n_labels;
    Swarm__V1__Label *const *options; /* for "local": type, o, device */
    size_t n_options;
    bool anonymous;  /* @name is from volume_random_name() */
    bool requested;  /* by "volume create", not for a mount */
    bool for_reader; /* as in VolumeIdentity */
    uint64_t id;     /* likewise; 0: a random one */
};

/* The directories must stay until done() is called. */
struct volume_replacement {
    const char *from; /* the directory with the new files, which are copied; NULL ends a @hold */
    const char *id;   /* of the restore; NULL for an import */
    /* Present files are first copied into this staged local volume, which is then renamed; or NULL. */
    const char *keep, *keep_as;
    const char *kept; /* identifies that volume in the marker: letters, digits and "_.@-" */
    bool discard;     /* an import may delete present files */
    bool hold;        /* it stays incomplete, because other volumes must be restored first */
    volume_done *done;
    void *arg;
};

/* An operation that takes a volume_done returns 0 or < 0 if it has finished, and otherwise
 * VOLUME_PENDING. Only then is the callback called. */
struct volume_driver {
    const char *name; /* NULL for the driver of all plugins */
    /* The leader creates, lists and removes its volumes, and a node has only copies of some. */
    bool cluster_wide;

    /** exists() - false while @v only reserves its name, so that lookups and lists omit it. NULL: true. */
    bool (*exists)(const struct volume *v);
    struct volume_info (*describe)(const struct volume *v);
    /** inspect() - Return: a new Volume object of Docker's API. */
    json_t *(*inspect)(const struct volume *v);
    /** refresh() - update what inspect() returns. NULL if that is always current. */
    int (*refresh)(struct volumes *all, const char *name, volume_done *done, void *arg);

    /** create() - see volume_create(). NULL with @cluster_wide. */
    int (*create)(struct volumes *all, const struct volume_wish *w, volume_done *done, void *arg,
                  struct sw_err *err);
    /** remove() - see volume_remove(). The driver has the volume. */
    int (*remove)(struct volumes *all, const char *name, bool force, volume_done *done, void *arg,
                  struct sw_err *err);

    /* These three are NULL if the container's shim can mount the volume without the driver. The
     * volume of @m need not exist. What takes time becomes a part of @r. See mounts.h. */
    void (*mount)(struct volumes *all, const Swarm__V1__Mount *m, const char *owner, bool create,
                  struct volume_request *r);
    void (*unmount)(struct volumes *all, const Swarm__V1__Mount *m, const char *owner,
                    struct volume_request *r);
    const char *(*mounted_path)(const struct volume *v, const char *owner);

    /** files() - see volume_files(). NULL if the node does not store the files. */
    int (*files)(const struct volume *v, const char **path, struct sw_err *err);
    /** replace_files() - copy new files into the volume, durably. After a failure, it has all the old
     * files, has all the new ones, or is incomplete. No container gets the
     * volume meanwhile, and the caller stops those that have it. @r is copied. NULL if a rename
     * replaces the files (staging.h). Return: 0, and r->done will be called; as files(); -EAGAIN. */
    int (*replace_files)(const struct volume *v, const struct volume_replacement *r,
                         struct sw_err *err);
    /** is_busy() - whether the files are unavailable at this moment, as just after replace_files().
     * NULL if that is. */
    bool (*is_busy)(const struct volume *v);
};

extern const struct volume_driver volume_driver_local, volume_driver_replicated,
    volume_driver_plugin;
/* All drivers, in the order in which their volumes are listed. NULL-terminated. */
extern const struct volume_driver *const volume_drivers[];

#endif
