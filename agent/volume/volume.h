/* SPDX-License-Identifier: Apache-2.0
 * volume.h - the volumes of this node ("local" driver). See also plugin/plugin_volume.h.
 *
 * A volume is a directory that outlives the containers that write to it. Creation and removal are
 * atomic renames, so a power failure leaves either a complete volume or none. There is no reference
 * count: the container table is asked each time which containers use a volume. A change is on disk
 * when sw_syncer_wait() has completed after it.
 *
 * Volumes created by earlier versions have no record. They have no labels, and the driver options
 * in a container's mount apply, as they did in those versions.
 *
 * Everything runs on the loop thread. Source: moby volume/service and volume/local. */
#ifndef SWARM_AGENT_VOLUME_VOLUME_H
#define SWARM_AGENT_VOLUME_VOLUME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "common/base/list.h"
#include "swarm/v1/volume.pb-c.h"

struct event_log;
struct plugins;
struct sw_syncer;
struct uv_loop_s;
struct volumes; /* all volumes of a node; opaque */

#define VOLUME_NAME_MAX  200                           /* characters */
#define VOLUME_ANONYMOUS "com.docker.volume.anonymous" /* label of anonymous volumes */

/* The progress of writing a volume's identity. Private to the folder. */
struct volume_save {
    struct sw_list link; /* volumes.unsaved or volumes.failed */
    bool written;        /* the file has volume.identity, at least in the page cache */
    bool failed;         /* the last attempt has failed */
    bool new_stamp;      /* a task waits for the stamp in volume.identity */
    uint64_t revoked_id; /* the file may still have this former id; 0: none */
    int stamp_error;     /* -errno for the next volume_store_stamp(); or 0 */
};

/* Pointers to this struct are borrowed and valid until the next iteration of the loop. */
struct local_volume {
    char *name;
    char *path;                            /* directory of its files: ".../NAME/_data" */
    const Swarm__V1__VolumeRecord *record; /* never NULL */
    bool recorded; /* false if it has no readable record, as with earlier versions */
    bool missing;  /* @path did not exist when it was last checked */
    /* NULL for anonymous volumes and those with driver options. The one in @record may be older. */
    Swarm__V1__VolumeIdentity *identity;
    Swarm__V1__VolumeIdentity *durable; /* the last value that was synced; or NULL */
    struct volume_save save;
};

struct volumes_options {
    struct uv_loop_s *loop;   /* borrowed */
    const char *dir;          /* volumes/; created if missing; copied */
    struct event_log *events; /* borrowed; NULL disables volume events */
    struct sw_syncer *syncer; /* borrowed; NULL: changes are not synced */
    struct plugins *plugins;  /* borrowed; NULL: there are none */
    /** users() - call @seen with the ID of each container that mounts the volume or is about to.
     * Return: false if the list may be incomplete because some container records are
     * unreadable. */
    bool (*users)(void *arg, const char *name, void (*seen)(void *seen_arg, const char *id),
                  void *seen_arg);
    /** has_ended() - whether the container @id belongs to a task that has ended. May be NULL. */
    bool (*has_ended)(void *arg, const char *id);
    /** on_change() - what volumes_describe() reports has changed. May be NULL. */
    void (*on_change)(void *arg);
    void *arg;
};

/** volumes_new() - load the existing volumes. Release @out with volumes_free(). Return: 0;
 * -errno. */
int volumes_new(struct volumes **out, const struct volumes_options *o, struct sw_err *err);
/** volumes_free() - free the table; the volumes stay on disk. Pending volumes_done callbacks are
 * called with an empty list. */
void volumes_free(struct volumes *all);

size_t local_volumes_count(const struct volumes *all);
const struct local_volume *local_volumes_at(const struct volumes *all,
                                            size_t i); /* sorted by name */
const struct local_volume *local_volume_find(const struct volumes *all,
                                             const char *name); /* NULL: none */
bool local_volume_is_anonymous(const struct local_volume *v);
/** local_volume_host_directory() - the directory of this machine that has the files of @v, borrowed from it; NULL
 * if they are on a device or file server that only containers mount. */
const char *local_volume_host_directory(const struct local_volume *v);
/** volume_users() - the number of containers that mount the volume or are about to. @known is set
 * to false if the number is only a lower bound. */
size_t volume_users(const struct volumes *all, const char *name, bool *known);

/** volume_check_not_moving() - may the volume @name be removed or replaced? Return: 0; SW_E_CONFLICT
 * while a move protects it (move_state.h). */
int volume_check_not_moving(const struct volumes *all, const char *name, struct sw_err *err);
/** volume_check_not_moved_away() - may a task start that expects its data in the volume @name?
 * Return: 0; SW_E_PRECONDITION if a move deleted the volume and none of that name has existed here
 * since. */
int volume_check_not_moved_away(const struct volumes *all, const char *name, struct sw_err *err);

/** volume_check_claim() - look at the disk, and apply volume_claim_check() of claim.h. Return: as
 * that function. */
int volume_check_claim(struct volumes *all, const Swarm__V1__VolumeClaim *claim,
                       struct sw_err *err);

#define VOLUME_PENDING 1
/** volume_store_stamp() - store the stamp of @claim (copied), unless the volume has one with at least
 * that epoch. Return: 0 if nothing remains to be synced; VOLUME_PENDING, call it again later;
 * -errno. */
int volume_store_stamp(struct volumes *all, const Swarm__V1__VolumeClaim *claim,
                       struct sw_err *err);
/** volume_store_writer() - add the slot of @claim (borrowed) to the volume's writers. They are written in
 * the background, and again after an error. */
void volume_store_writer(struct volumes *all, const Swarm__V1__VolumeClaim *claim);
/** volumes_wait_saved() - call @done once, when all changed identities have been synced or have failed
 * to, or from volumes_free(). If there are none, it is called inside this call. */
void volumes_wait_saved(struct volumes *all, void (*done)(void *arg), void *arg);

/** volumes_refresh() - look for directories that have vanished or returned, among a limited number of
 * volumes, and retry failed writes of identities. Call it periodically. */
void volumes_refresh(struct volumes *all);

#define VOLUME_RANDOM_BYTES 65
/** volume_random_name() - generate 64 hexadecimal digits. Return: @out. */
const char *volume_random_name(char out[VOLUME_RANDOM_BYTES]);

struct volume_wish {
    const char *name;   /* NULL or "": an anonymous volume with a generated name */
    const char *driver; /* NULL or "": "local" */
    Swarm__V1__Label *const *labels;
    size_t n_labels;
    Swarm__V1__Label *const *options; /* type, o, device */
    size_t n_options;
    bool requested; /* by "volume create", not for a mount */
};
/**
 * local_volume_create() - create a volume; an existing one is left unchanged, whatever @w specifies
 * @out: borrowed, as from local_volume_find()
 *
 * Return: 0; SW_E_INVALID, or SW_E_NOT_FOUND for an unknown driver, with Docker's messages;
 * SW_E_CONFLICT if a move or a plugin has the name; -errno.
 */
int local_volume_create(struct volumes *all, const struct volume_wish *w,
                        const struct local_volume **out, struct sw_err *err);

/** volume_take() - move @dir, which contains a "_data" directory, here as the anonymous volume
 * @name. It works on a full disk. Return: 0; -errno, in which case @dir was not moved. */
int volume_take(struct volumes *all, const char *name, const char *dir, struct sw_err *err);

/** volumes_settle() - give the mounts of @c the driver options of the volumes that they name. Call
 * it before the container is prepared. */
void volumes_settle(const struct volumes *all, Swarm__V1__ContainerSpec *c);
/** volumes_provide() - create the named volumes of @c that do not exist yet. Return: as
 * local_volume_create(); SW_E_CONFLICT also if an existing one is being moved. */
int volumes_provide(struct volumes *all, const Swarm__V1__ContainerSpec *c, struct sw_err *err);

/**
 * local_volume_remove() - remove a volume; its files are deleted in the background
 * @force: a missing volume is not an error
 *
 * The containers of tasks that have ended do not count as users.
 *
 * Return: 0; SW_E_NOT_FOUND; SW_E_CONFLICT: "remove x: volume is in use - [id, id]"; -errno.
 */
int local_volume_remove(struct volumes *all, const char *name, bool force, struct sw_err *err);

struct volume_size {
    char *name;
    uint64_t bytes; /* sum of the sizes of its files */
};
/** Called once, on the loop, never from within the call that started the job. @v is sorted by name
 * and borrowed for the call. */
typedef void volumes_done(void *arg, const struct volume_size *v, size_t n);

/**
 * volumes_measure() - compute the disk usage of volumes
 * @wanted: selects the volumes; NULL selects all
 *
 * Volumes with driver options are skipped, because their files are elsewhere.
 *
 * Return: 0, and @done will be called; -ENOMEM.
 */
int volumes_measure(struct volumes *all, bool (*wanted)(void *arg, const struct local_volume *v),
                    volumes_done *done, void *arg, struct sw_err *err);
/**
 * volumes_prune() - remove the volumes that no container uses and that have no driver options
 * @wanted: selects among them; NULL selects all
 * @done:   receives the removed volumes
 *
 * Return: 0, and @done will be called; SW_E_CONFLICT if a prune is already running; -ENOMEM.
 */
int volumes_prune(struct volumes *all, bool (*wanted)(void *arg, const struct local_volume *v),
                  volumes_done *done, void *arg, struct sw_err *err);

#endif
