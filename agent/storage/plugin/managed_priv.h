/* SPDX-License-Identifier: Apache-2.0
 * managed_priv.h - what the files of this folder share. README.md describes the records. */
#ifndef SWARM_AGENT_STORAGE_PLUGIN_MANAGED_PRIV_H
#define SWARM_AGENT_STORAGE_PLUGIN_MANAGED_PRIV_H

#include "agent/image/registry/registry.h"
#include "agent/storage/plugin/config.h"
#include "agent/storage/plugin/managed.h"
#include "agent/storage/plugin/process.h"
#include "common/base/alloc.h"
#include "common/base/list.h"

#define MANAGED_NAME_SIZE (IMAGE_REF_MAX + 32)

struct managed_plugins {
    struct managed_options o;
    struct image_store *images; /* NULL until managed_open_images() */
    struct sw_list plugins;
    struct sw_list ops;
    bool has_garbage; /* there may be files that no record refers to */
    bool incomplete;  /* a record is unreadable, so unknown files are kept */
};

struct managed_plugin {
    struct sw_list link;
    struct managed_plugins *all;
    json_t *record; /* as on disk; replaced, never modified */
    struct plugin_process *process;
};

typedef void managed_step(struct managed_op *op, const struct sw_err *err);

struct managed_op {
    struct sw_list link;
    struct managed_plugins *all;
    const struct managed_op_cb *cb; /* NULL once canceled */
    void *arg;
    char name[MANAGED_NAME_SIZE];  /* no other operation has it; "" if none is locked */
    struct managed_plugin *plugin; /* NULL until a new plugin is saved */
    json_t *record;                /* a shallow copy to change and save; NULL: delete it */
    const char *action;            /* of the event after a success, or NULL */
    json_t *result;
    bool must_complete; /* it has begun to change the plugin */

    struct sw_work *save;
    managed_step *after_save;

    struct image_op *transfer;
    char image[IMAGE_DIGEST_LEN + 1];
    json_t *granted;      /* NULL for a created plugin */
    struct sw_buf config; /* for managed_privileges() */
};

/* ---- managed.c ---- */

/** managed_add() - add a plugin with @record, of which it takes a reference. */
struct managed_plugin *managed_add(struct managed_plugins *all, json_t *record);
void managed_drop(struct managed_plugin *p);
/** managed_find_by() - the plugin whose record has the string @value under @key, or NULL. */
struct managed_plugin *managed_find_by(const struct managed_plugins *all, const char *key,
                                       const char *value);
bool managed_is_enabled(const struct managed_plugin *p);
/** managed_register() - make @p available as a volume driver if it is enabled. */
void managed_register(const struct managed_plugin *p);

/* ---- files.c; release the paths with sw_free() ---- */

char *managed_record_path(const struct managed_plugins *all, const char *id);
char *managed_mount_dir(const struct managed_plugin *p);
char *managed_upper_dir(const struct managed_plugin *p);
char *managed_socket_dir(const struct managed_plugin *p);
char *managed_socket(const struct managed_plugin *p);
/** managed_load() - add a plugin for each record on disk. Blocks. */
void managed_load(struct managed_plugins *all);
/** managed_open_images() - open @all->images unless it is open. Return: as image_store_open(). */
[[nodiscard]] int managed_open_images(struct managed_plugins *all, struct sw_err *err);
/** managed_collect_garbage() - start to remove what no record refers to, if no operation runs. */
void managed_collect_garbage(struct managed_plugins *all);

/* ---- op.c ---- */

/** managed_op_lock() - reserve the full @name for @op. Return: 0; SW_E_CONFLICT. */
[[nodiscard]] int managed_op_lock(struct managed_op *op, const char *name, struct sw_err *err);
/** managed_op_open() - find and lock a plugin, and copy its record. Return: 0 or a negative code. */
[[nodiscard]] int managed_op_open(struct managed_op *op, const char *name, struct sw_err *err);
/** managed_op_check() - check @op->record, with its settings, against the file @policy, which may be
 * NULL. Return: as plugin_spec_init() and policy_check_plugin(). */
[[nodiscard]] int managed_op_check(const struct managed_op *op, const char *policy,
                                   struct sw_err *err);
/** managed_op_save() - write @op->record and then make it the plugin's record.
 * Return: 0, and @next follows; -EAGAIN. */
[[nodiscard]] int managed_op_save(struct managed_op *op, managed_step *next, struct sw_err *err);
/** managed_op_finish() - free @op and report its result. @err is NULL on success. */
void managed_op_finish(struct managed_op *op, const struct sw_err *err);

#endif
