/* SPDX-License-Identifier: Apache-2.0
 * volume.h - the volumes of this node, of all drivers (driver.h).
 *
 * A volume holds files that outlive the containers that write to them. There is no reference count:
 * the container table is asked each time which containers use a volume. A change is on disk when
 * sw_syncer_wait() has completed after it.
 *
 * Everything runs on the loop thread. Source: moby volume/service. */
#ifndef SWARM_AGENT_VOLUME_VOLUME_H
#define SWARM_AGENT_VOLUME_VOLUME_H

#include "agent/volume/driver.h"

struct event_log;
struct plugins;
struct sw_syncer;
struct uv_loop_s;

#define VOLUME_ANONYMOUS "com.docker.volume.anonymous" /* label of anonymous volumes */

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
[[nodiscard]] int volumes_new(struct volumes **out, const struct volumes_options *o,
                              struct sw_err *err);
/** volumes_free() - free the table; the volumes stay on disk. Pending volumes_done callbacks are
 * called with an empty list. */
void volumes_free(struct volumes *all);

/* ---- lookup ---- */

/* Two drivers can have the same name on a node, for example during a conversion. */
enum volume_purpose {
    VOLUME_FOR_COMMAND, /* inspect and remove: the local volume, else a plugin's, else the replicated one */
    /* Export, import, backup and restore: the replicated volume, else the local one, else a plugin's. A
     * local volume goes first on the standby and during a conversion. */
    VOLUME_FOR_FILES,
};
/** volume_find() - the volume that @name stands for, of any driver. Return: NULL if there is none. */
const struct volume *volume_find(const struct volumes *all, const char *name,
                                 enum volume_purpose purpose);
/** volume_get() - the same for a caller that knows the driver. @all may be NULL. */
const struct volume *volume_get(const struct volumes *all, const struct volume_driver *driver,
                                const char *name);
/** volumes_each() - visit the volumes of @driver, or with NULL of all drivers, sorted by driver and name.
 * That includes those that volume_find() passes over. @visit must not create or remove any. */
void volumes_each(const struct volumes *all, const struct volume_driver *driver,
                  void (*visit)(void *arg, const struct volume *v), void *arg);

/** volume_files() - get the directory with the files of @v. @path: borrowed from it. Return: 0;
 * SW_E_PRECONDITION if they are elsewhere; SW_E_UNAVAILABLE if they cannot be opened now. */
[[nodiscard]] int volume_files(const struct volume *v, const char **path, struct sw_err *err);
/** volume_refuse_driver_options() - Return: the error of volume_files() for a volume with such options. */
[[nodiscard]] int volume_refuse_driver_options(const char *name, struct sw_err *err);
/** volume_users() - the number of containers that mount the volume or are about to. @known is set
 * to false if the number is only a lower bound. */
size_t volume_users(const struct volumes *all, const char *name, bool *known);

/* ---- creation and removal ----
 *
 * These return 0 or < 0 if they have finished, and otherwise VOLUME_PENDING. Only then is @done called,
 * at the latest at a deadline or in volumes_free(). For a plugin's errors see plugin/client/call.h. */

#define VOLUME_RANDOM_BYTES 65
/** volume_random_name() - generate 64 hexadecimal digits. Return: @out. */
const char *volume_random_name(char out[VOLUME_RANDOM_BYTES]);

/** volume_driver_for() - the driver with which volume_create() creates @w. */
const struct volume_driver *volume_driver_for(const struct volumes *all,
                                              const struct volume_wish *w);
/** volume_create() - create the volume @w (copied); an existing one is left unchanged. It is
 * SW_E_CONFLICT if that is a local volume without the options of @w.
 * Errors: SW_E_INVALID, or SW_E_NOT_FOUND for an unknown driver, with Docker's messages; SW_E_CONFLICT if
 * a move or another driver has the name; -errno. */
[[nodiscard]] int volume_create(struct volumes *all, const struct volume_wish *w, volume_done *done,
                                void *arg, struct sw_err *err);
/**
 * volume_remove() - remove the volume that VOLUME_FOR_COMMAND finds
 * @force: a missing volume is not an error, and one whose plugin is not available is forgotten
 *
 * The containers of tasks that have ended do not count as users.
 *
 * Errors: SW_E_NOT_FOUND; SW_E_CONFLICT: "remove x: volume is in use - [id, id]"; -errno.
 */
[[nodiscard]] int volume_remove(struct volumes *all, const char *name, bool force,
                                volume_done *done, void *arg, struct sw_err *err);

/* ---- the rest acts only on local volumes ---- */

/** volume_check_not_moving() - may the volume @name be removed or replaced? Return: 0; SW_E_CONFLICT
 * while a move protects it (move_state.h). */
[[nodiscard]] int volume_check_not_moving(const struct volumes *all, const char *name,
                                          struct sw_err *err);
/** volume_check_not_moved_away() - may a task start that expects its data in the volume @name?
 * Return: 0; SW_E_PRECONDITION if a move deleted the volume and none of that name has existed here
 * since. */
[[nodiscard]] int volume_check_not_moved_away(const struct volumes *all, const char *name,
                                              struct sw_err *err);

/** volume_check_claim() - look at the disk, and apply volume_claim_check() of claim.h. A plugin's volume
 * counts as existing, a replicated one does not. @unwritten: the volume is known to have only a project's
 * files. Return: as that function. */
[[nodiscard]] int volume_check_claim(struct volumes *all, const Swarm__V1__VolumeClaim *claim,
                                     bool unwritten, struct sw_err *err);

/** volume_store_claim() - give the volume of @claim (borrowed), if it exists, that token and slot. They are
 * written in the background, and again after an error. */
void volume_store_claim(struct volumes *all, const Swarm__V1__VolumeClaim *claim);
/** volume_await_token() - Return: 0 if the token of the volume @name is on disk, or there is no such volume;
 * VOLUME_PENDING, call it again later; -errno. */
[[nodiscard]] int volume_await_token(struct volumes *all, const char *name, struct sw_err *err);
/** volumes_admit_writer() - clear `for_reader` in the volumes that @c mounts writable. Return: 0 if the container may
 * be created in this turn of the loop; VOLUME_PENDING, call it again after volumes_wait_saved(); -errno. */
[[nodiscard]] int volumes_admit_writer(struct volumes *all, const Swarm__V1__ContainerSpec *c,
                                       struct sw_err *err);
/** volumes_wait_saved() - call @done once, when all changed identities have been synced or have failed
 * to, or from volumes_free(). If there are none, it is called inside this call. */
void volumes_wait_saved(struct volumes *all, void (*done)(void *arg), void *arg);

/** volumes_refresh() - look for directories that have vanished or returned, among a limited number of
 * volumes, and retry failed writes of identities. Call it periodically. */
void volumes_refresh(struct volumes *all);

/** volume_take() - move @dir, which contains a "_data" directory, here as the anonymous volume
 * @name. It works on a full disk. Return: 0; -errno, in which case @dir was not moved. */
[[nodiscard]] int volume_take(struct volumes *all, const char *name, const char *dir,
                              struct sw_err *err);

/** volumes_settle() - give the mounts of @c the driver options of the volumes that they name. Call
 * it before the container is prepared. */
void volumes_settle(const struct volumes *all, Swarm__V1__ContainerSpec *c);

struct volume_claims { /* of a task; borrowed */
    Swarm__V1__VolumeClaim *const *v;
    size_t n;
};
/** volumes_provide() - create the named volumes of @c that do not exist yet. @task: NULL unless @c is a task's.
 * Return: as local_volume_create(); SW_E_CONFLICT also if an existing one is being moved. */
[[nodiscard]] int volumes_provide(struct volumes *all, const Swarm__V1__ContainerSpec *c,
                                  const struct volume_claims *task, struct sw_err *err);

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
 */
void volumes_measure(struct volumes *all, bool (*wanted)(void *arg, const struct volume *v),
                     volumes_done *done, void *arg);
/**
 * volumes_prune() - remove the volumes that no container uses and that have no driver options
 * @wanted: selects among them; NULL selects all
 * @done:   receives the removed volumes
 *
 * Return: 0, and @done will be called; SW_E_CONFLICT if a prune is already running; -ENOMEM.
 */
[[nodiscard]] int volumes_prune(struct volumes *all,
                                bool (*wanted)(void *arg, const struct volume *v),
                                volumes_done *done, void *arg, struct sw_err *err);

#endif
