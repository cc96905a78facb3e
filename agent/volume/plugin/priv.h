/* SPDX-License-Identifier: Apache-2.0
 * priv.h - declarations shared by the files of agent/volume/plugin. */
#ifndef SWARM_AGENT_VOLUME_PLUGIN_PRIV_H
#define SWARM_AGENT_VOLUME_PLUGIN_PRIV_H

#include "agent/volume/plugin/client/call.h"
#include "agent/volume/plugin/plugin_volume.h"
#include "agent/volume/volume_priv.h"
#include "common/base/map.h"
#include "common/io/timer.h"

#define QUERY_WAIT_MS  3000 /* for a List or Get whose result is optional */
#define CHANGE_WAIT_MS (2 * PLUGIN_CALL_MS + PLUGIN_WAIT_MS) /* enough for a Create and a Mount */

/* An entry that is neither stored nor listed only reserves its name while it has operations. */
struct volume_entry {
    struct plugin_volume v;
    struct volumes *all;
    bool listed;          /* its plugin has it, as far as is known */
    bool dirty;           /* its file differs from @v */
    uint64_t seen;        /* plugin_volumes.clock when @listed was last confirmed */
    struct sw_list ops;   /* the first one is in progress */
    struct sw_timer next; /* runs the first operation, or retries a cleanup if there is none */
    int64_t remount_ns;   /* no Mount is sent before this sw_mono_ns() */
    struct plugin_call *call;
    struct entry_save *save;
};

struct plugin_volumes {
    char *dir;
    struct sw_map entries;   /* by name */
    struct sw_list requests; /* request.c */
    struct sw_list listings; /* list.c */
    struct sw_timer relist;
    uint64_t clock; /* counts the List calls */
    bool stopping;  /* shutdown.c: the users of the volumes are unknown, so none is removed */
};

/* table.c */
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
int volume_entries_load(struct volumes *all, struct sw_err *err);
/** volume_entry_save() - write or delete the file of @e and sync it, then call @done. */
void volume_entry_save(struct volume_entry *e, volume_request_done *done, void *arg);
void volume_entry_cancel_save(struct volume_entry *e);

/* request.c: a request completes when all its parts have, or at the first error. */
/** volume_request_new() - @optional: neither the deadline nor a failed part is an error. */
struct volume_request *volume_request_new(struct volumes *all, uint64_t wait_ms, bool optional,
                                          volume_request_done *done, void *arg);
/** volume_request_add_part() - @r stays allocated until volume_request_end_part(). Return: @r. */
struct volume_request *volume_request_add_part(struct volume_request *r);
void volume_request_end_part(struct volume_request *r, const struct sw_err *err);
void volume_request_fail(struct volume_request *r, const struct sw_err *err);
/** volume_request_is_over() - whether nobody waits for the remaining parts. */
bool volume_request_is_over(const struct volume_request *r);
/** volume_requests_abort() - fail all requests now. They must have no parts left. */
void volume_requests_abort(struct volumes *all);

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

/* commands.c */
/** volume_entry_queue_create() - queue @o, a CREATE or MOUNT, with the labels and options of @w. If the
 * name cannot be used, the request fails. */
void volume_entry_queue_create(struct volumes *all, const struct volume_wish *w, bool anonymous,
                               struct volume_op_options o);
/** volume_entry_queue() - queue @o for the volume @name. If there is none, the request fails. */
void volume_entry_queue(struct volumes *all, const char *name, const struct volume_op_options *o);

/* list.c */
void volume_listings_init(struct volumes *all);
void volume_listings_fini(struct volumes *all);
/** volume_listings_note_removal() - keep a List in progress from bringing @e back. */
void volume_listings_note_removal(const struct volume_entry *e);

#endif
