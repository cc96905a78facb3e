/* SPDX-License-Identifier: Apache-2.0
 * priv.h - declarations shared by the files of agent/volume/plugin. */
#ifndef SWARM_AGENT_VOLUME_PLUGIN_PRIV_H
#define SWARM_AGENT_VOLUME_PLUGIN_PRIV_H

#include "agent/volume/plugin/client/call.h"
#include "agent/volume/plugin/plugin_volume.h"
#include "agent/volume/request.h"
#include "agent/volume/volume_priv.h"
#include "common/io/timer.h"

#define QUERY_WAIT_MS 3000 /* for a List or Get whose result is optional */

/* An entry that is neither stored nor listed only reserves its name while it has operations. */
struct volume_entry {
    struct volume base;
    Swarm__V1__PluginVolumeRecord *record;
    char *mountpoint; /* as last reported, translated for the host; or NULL */
    json_t *status;   /* as last reported, or NULL */
    struct volumes *all;
    bool stored;          /* it was created or used on this node, and not only listed */
    bool listed;          /* its plugin has it, as far as is known */
    bool dirty;           /* its file differs from @record */
    uint64_t seen;        /* plugin_volumes.clock when @listed was last confirmed */
    struct sw_list ops;   /* the first one is in progress */
    struct sw_timer next; /* runs the first operation, or retries a cleanup if there is none */
    int64_t remount_ns;   /* no Mount is sent before this sw_mono_ns() */
    struct plugin_call *call;
    struct entry_save *save;
};

struct plugin_volumes {
    char *dir;
    struct sw_list listings; /* list.c */
    struct sw_timer relist;
    uint64_t clock; /* counts the List calls */
    bool stopping;  /* shutdown.c: the users of the volumes are unknown, so none is removed */
};

/* table.c */
struct volume_entry *volume_entry_of(const struct volume *v); /* NULL for NULL */
size_t volume_entries_count(const struct volumes *all);
struct volume_entry *volume_entry_at(const struct volumes *all, size_t i);
struct volume_entry *volume_entry_find(const struct volumes *all,
                                       const char *name); /* NULL: none */
/** volume_entry_add() - @record: owned; no entry has its name. */
struct volume_entry *volume_entry_add(struct volumes *all, Swarm__V1__PluginVolumeRecord *record);
struct volume_entry *volume_entry_new(struct volumes *all, const char *name, const char *driver);
void volume_entry_free(struct volume_entry *e);
/** volume_entry_confirm() - the plugin has the volume. @reported: its description, or NULL. */
void volume_entry_confirm(struct volume_entry *e, const json_t *reported);

/* record.c */
/** volume_entries_load() - add the stored volumes. Return: 0; -errno. */
[[nodiscard]] int volume_entries_load(struct volumes *all, struct sw_err *err);
/** volume_entry_save() - write or delete the file of @e and sync it, then call @done. */
void volume_entry_save(struct volume_entry *e, volume_done *done, void *arg);
void volume_entry_cancel_save(struct volume_entry *e);

/* operation.c */
enum volume_op_kind {
    VOLUME_OP_CREATE,
    VOLUME_OP_GET,
    VOLUME_OP_MOUNT,
    VOLUME_OP_CLEAN_UP,
    VOLUME_OP_REMOVE
};

struct volume_op_options {
    enum volume_op_kind kind;
    struct volume_request *request; /* the operation becomes a part of it; optional for CLEAN_UP */
    const char *owner; /* copied; MOUNT: of the new mount; CLEAN_UP: of those to release, or NULL */
    Swarm__V1__PluginVolumeRecord *wanted; /* owned; labels and options for Create, or NULL */
    bool force;                            /* REMOVE */
    bool discard; /* CLEAN_UP: then remove the volume, unless it is in use */
};
/** volume_op_queue() - run an operation after the earlier ones of @e, never inside this call. */
void volume_op_queue(struct volume_entry *e, const struct volume_op_options *o);
void volume_ops_on_timer(void *arg); /* callback of volume_entry.next */
void volume_ops_cancel(struct volume_entry *e);

/* driver.c */
/** volume_entry_queue_create() - queue @o, a CREATE or MOUNT, for the volume that @m asks for. If the
 * name cannot be used, the request fails. */
void volume_entry_queue_create(struct volumes *all, const Swarm__V1__Mount *m,
                               struct volume_op_options o);

/* list.c */
void volume_listings_init(struct volumes *all);
void volume_listings_fini(struct volumes *all);
/** volume_listings_note_removal() - keep a List in progress from bringing @e back. */
void volume_listings_note_removal(const struct volume_entry *e);

#endif
