/* SPDX-License-Identifier: Apache-2.0
 * volume_priv.h - declarations shared by the files of agent/volume. */
#ifndef SWARM_AGENT_VOLUME_VOLUME_PRIV_H
#define SWARM_AGENT_VOLUME_VOLUME_PRIV_H

#include "agent/volume/local.h"
#include "agent/volume/need.h"
#include "common/base/buf.h"
#include "common/base/list.h"
#include "common/base/strs.h"
#include "common/rules/name.h"
#include "proto/pb_limits.h"

#define VOLUME_DATA    "_data"
#define VOLUME_RECORD  "volume.pb"
#define VOLUME_NEW     ".new-"    /* being created; a volume name cannot begin with a dot */
#define VOLUME_GONE    ".gone-"   /* being removed */
#define VOLUME_MOVE    ".move-"   /* the state and the hidden copies of a move */
#define VOLUME_MOVED   ".moved-"  /* the marker of a volume that was moved to another node */
#define VOLUME_PLUGINS ".plugins" /* the records of the plugins' volumes */

#define VOLUME_IDENTITY   "identity.pb" /* of a volume without a record */
#define VOLUME_STANDALONE "standalone"  /* the marker of a volume that no service has needed */
#define VOLUME_NEED       "need.pb"
#define VOLUME_RECORD_MAX ((size_t)4 << 20)

struct volumes {
    struct volumes_options o;
    char *dir;
    struct volume **v; /* table.c */
    size_t n;
    struct sw_trash *trash; /* the entries VOLUME_GONE* of @dir */
    struct sw_list jobs;    /* measure.c */
    struct sw_list moves;   /* move_state.c */
    struct plugin_volumes *of_plugins;
    struct sw_list replica_users; /* replicated.c */
    struct sw_list requests;      /* request.c */
    bool pruning;
    bool loading; /* inside volumes_new() */

    /* save.c */
    struct sw_list unsaved, failed; /* volume.save.link */
    struct save_batch *batch;       /* the one in progress, or NULL */
    struct sw_list save_waiters;
    bool unsynced; /* an identity may be only in the page cache */

    /* refresh.c */
    struct sw_strs vanished; /* the names of volumes whose directories have vanished */
    size_t next_refresh;     /* for local_volumes_at() */

    /* need.c */
    struct {
        enum volume_swarm_state (*state)(void *arg);
        void *arg;
        struct volume_answer *answer; /* or NULL */
    } swarm;

    /* removed.c */
    uint64_t removed[DESCRIPTION_REMOVED_VOLUMES_MAX]; /* oldest first */
    size_t n_removed;
};

/* table.c. These also see the volumes that only reserve a name. */
/** volume_table_add() - @v: zeroed, and borrowed until volume_table_remove(). @name: copied. If the driver
 * has that name already, lookups go on finding the earlier volume. */
void volume_table_add(struct volumes *all, struct volume *v, const struct volume_driver *driver,
                      const char *name);
void volume_table_remove(struct volumes *all, struct volume *v);
struct volume *volume_table_get(const struct volumes *all, const struct volume_driver *driver,
                                const char *name); /* NULL: none */
size_t volume_table_count(const struct volumes *all, const struct volume_driver *driver);
struct volume *volume_table_at(const struct volumes *all, const struct volume_driver *driver,
                               size_t i); /* sorted by name */

/* table.c. The JSON values in the struct are owned, and those that are returned are new. */
struct volume_json_fields {
    const char *mountpoint;
    json_t *options;
    json_t *created, *status; /* NULL: omitted */
    bool global;
};
json_t *volume_json(const struct volume *v, const struct volume_json_fields *f);
json_t *volume_labels_json(Swarm__V1__Label *const *labels, size_t n); /* JSON null if @n is 0 */
json_t *volume_time_json(int64_t ns);

/* mounts.c */
/** volume_mount_driver() - Return: NULL if @m is no volume, or the anonymous one of another container. */
const struct volume_driver *volume_mount_driver(const Swarm__V1__Mount *m);

/* volumes.c */
/** volume_load() - add the directory @name to the table, and delete the marker of an earlier move.
 * Return: 0; -errno. */
[[nodiscard]] int volume_load(struct volumes *all, const char *name, struct sw_err *err);
void volume_forget(struct volumes *all, const char *name);
void volumes_notify(const struct volumes *all); /* calls on_change() */
/** volume_emit() - emit a volume event, as dockerd does. @name is NULL for "prune". */
void volume_emit(const struct volumes *all, const char *action, const char *name, const char *key,
                 const char *value);

/* create.c */
/** volume_labels_are_anonymous() - whether @labels include VOLUME_ANONYMOUS. */
bool volume_labels_are_anonymous(Swarm__V1__Label *const *labels, size_t n);
/** volume_set_labels() - replace @list with a copy of @from. */
void volume_set_labels(size_t *n, Swarm__V1__Label ***list, Swarm__V1__Label *const *from,
                       size_t n_from);
/** volume_wish_of() - the volume that @m asks for; it borrows from @m. */
struct volume_wish volume_wish_of(const Swarm__V1__Mount *m);
/** volume_write_file() - create or overwrite @path, without a sync. Return: 0; -errno. */
[[nodiscard]] int volume_write_file(const char *path, const struct sw_buf *bytes,
                                    struct sw_err *err);
/** volume_write_message() - the same for a protobuf message. */
[[nodiscard]] int volume_write_message(const char *path, const void *message, struct sw_err *err);
/** volume_make_directory_for() - create @dir with an empty "_data" and the record of the imported volume @w.
 * Nothing is synced. Return: 0; -errno. */
[[nodiscard]] int volume_make_directory_for(const char *dir, const struct volume_wish *w,
                                            struct sw_err *err);

/* remove.c */
/** volume_check_unused() - check that no container but @except, which may be "", prevents the removal of
 * the volume @name. Return: 0; SW_E_CONFLICT. */
[[nodiscard]] int volume_check_unused(const struct volumes *all, const char *name,
                                      const char *except, struct sw_err *err);
/** volume_discard() - move the entry @name of the volumes directory to the trash. Return: 0;
 * -errno. */
[[nodiscard]] int volume_discard(struct volumes *all, const char *name, struct sw_err *err);

/* own_disk.c */
/** own_disk_clean() - remove the temporary directories that an earlier swarmd has left in the volume @name. */
void own_disk_clean(const struct volumes *all, const char *name);
/** own_disk_find_kept() - where the files of @v are, if a restore has kept them on another volume's disk.
 * Return: release with sw_free(); NULL otherwise. */
char *own_disk_find_kept(const struct volumes *all, const struct local_volume *v);
/** own_disk_remove_kept() - remove that directory in the background. */
void own_disk_remove_kept(const char *path);

/* identity.c */
uint64_t volume_random_id(void); /* an id or a token; never 0 */
/** volume_identity_new() - the identity of the new volume @w. @imported_ns: 0 unless it has imported files.
 * Returned; release with pb_free(). */
Swarm__V1__VolumeIdentity *volume_identity_new(const struct volume_wish *w, int64_t imported_ns);
/** volume_identity_load() - set the identity of a volume that is being loaded, creating one if needed. */
void volume_identity_load(struct volumes *all, struct local_volume *v);
/** volume_identity_was_replaced() - whether another program has changed the stored identity. */
bool volume_identity_was_replaced(const struct volumes *all, const struct local_volume *v);
/** volume_identity_revoke() - leave a marker that makes a later load of @v replace its present id.
 * Return: 0, or < 0 with @err set. */
[[nodiscard]] int volume_identity_revoke(struct volumes *all, struct local_volume *v,
                                         struct sw_err *err);
/** volume_identity_end_revocation() - remove that marker, if @v has one. */
void volume_identity_end_revocation(struct volumes *all, struct local_volume *v);
/** volume_identity_replace() - make @v another copy. @identity: owned. */
void volume_identity_replace(struct volumes *all, struct local_volume *v,
                             Swarm__V1__VolumeIdentity *identity);
/** volume_identity_note_import() - record that an import has replaced files of @v, or with @whole all of them. */
void volume_identity_note_import(struct volumes *all, struct local_volume *v, bool whole);

/* save.c */
void volume_saves_init(struct volumes *all);
void volume_saves_fini(struct volumes *all);
/** volume_save() - make v->identity durable in the background. @written: it only needs a sync. */
void volume_save(struct volumes *all, struct local_volume *v, bool written);
/** volume_save_cancel() - call it before @v is freed or gets another id. */
void volume_save_cancel(struct volumes *all, struct local_volume *v);
/** volume_saves_resume() - start the saves that have failed or have waited for volumes_new(). */
void volume_saves_resume(struct volumes *all);
/** volumes_mark_unsynced() - call it before an identity that is not synced appears in a volume. */
void volumes_mark_unsynced(struct volumes *all);

/* refresh.c */
/** volume_path_is_missing() - true only if @path is known not to exist. */
bool volume_path_is_missing(const char *path);
/** volume_refresh() - make the table agree with the disk for @name, which may be invalid. Earlier
 * pointers to that volume become invalid. Return: the volume, or NULL. */
struct local_volume *volume_refresh(struct volumes *all, const char *name);

/* removed.c */
void volume_removed_load(struct volumes *all);
void volume_removed_add(struct volumes *all, uint64_t id);
/** volume_removed_drop() - the volume with @id exists, so take it off the list if it is there. */
void volume_removed_drop(struct volumes *all, uint64_t id);

/* need.c */
/** volume_need_load() - set what is known about the services of a volume that is being loaded. */
void volume_need_load(struct volumes *all, struct local_volume *v);

/* measure.c */
void volume_jobs_forget(struct volumes *all);

/* move_state.c */
/** volume_move_load() - load the entry @name, which begins with VOLUME_MOVE. Return: 0; -errno. */
[[nodiscard]] int volume_move_load(struct volumes *all, const char *name, struct sw_err *err);
void volume_moves_forget(struct volumes *all);
/** volume_check_not_reserved() - may a volume or container be created with @name? Return: 0;
 * SW_E_CONFLICT. */
[[nodiscard]] int volume_check_not_reserved(const struct volumes *all, const char *name,
                                            struct sw_err *err);

/* moved.c */
/** volume_mark_moved() - write the marker that the volume @name is now on the node @hostname. The
 * caller syncs the volumes directory. A failure is logged. */
void volume_mark_moved(const struct volumes *all, const char *name, const char *hostname);
#define VOLUME_HOSTNAME_BYTES 65
/** volume_moved_to() - read that marker. Return: @hostname; NULL if there is none. */
const char *volume_moved_to(const struct volumes *all, const char *name,
                            char hostname[VOLUME_HOSTNAME_BYTES]);
/** volume_unmark_moved() - delete that marker, if there is one. */
void volume_unmark_moved(const struct volumes *all, const char *name);

/* plugin/table.c */
/** plugin_volumes_init() - load the records. plugin_volumes_fini() is due in any case. Return: 0; -errno. */
[[nodiscard]] int plugin_volumes_init(struct volumes *all, struct sw_err *err);
void plugin_volumes_fini(struct volumes *all);
/** plugin_volume_is_stored() - whether @v was created or used on this node, and not only listed. */
bool plugin_volume_is_stored(const struct volume *v);
/** volume_check_not_of_plugin() - may a local volume get @name? Return: 0; SW_E_CONFLICT. */
[[nodiscard]] int volume_check_not_of_plugin(const struct volumes *all, const char *name,
                                             struct sw_err *err);
/** volume_refuse_other_driver() - Return: SW_E_CONFLICT, because @driver has the volume @name. */
[[nodiscard]] int volume_refuse_other_driver(const char *name, const char *driver,
                                             struct sw_err *err);

/* replicated.c */
/** volume_replica_supersedes_local() - whether @v takes precedence over a local volume of its name. */
bool volume_replica_supersedes_local(const struct volume *v);
/** volume_replicas_fini() - release all users, and take the copies out of the table. */
void volume_replicas_fini(struct volumes *all);
/* These two return 0 or SW_E_CONFLICT. */
/** volume_check_not_replicated() - may a new local volume get @name? */
[[nodiscard]] int volume_check_not_replicated(const struct volumes *all, const char *name,
                                              struct sw_err *err);
/** volume_check_not_converting() - may the local volume @name be used or changed? */
[[nodiscard]] int volume_check_not_converting(const struct volumes *all, const char *name,
                                              struct sw_err *err);

/* local.c */
struct local_volume *local_volume_get(const struct volumes *all, const char *name); /* NULL: none */
struct local_volume *local_volume_get_at(const struct volumes *all, size_t i);
[[nodiscard]] int volume_options_check(Swarm__V1__Label *const *options, size_t n,
                                       struct sw_err *err);

#endif
