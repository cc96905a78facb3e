/* SPDX-License-Identifier: Apache-2.0
 * managed.h - install and run the managed volume plugins of this node.
 *
 * Everything runs on the loop thread. Arguments are borrowed for the call unless noted. A plugin is
 * selected by its name, with "latest" as the default tag, or by a unique prefix of its ID. */
#ifndef SWARM_AGENT_STORAGE_PLUGIN_MANAGED_H
#define SWARM_AGENT_STORAGE_PLUGIN_MANAGED_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"

struct managed_plugins; /* opaque */
struct managed_plugin;  /* opaque */
struct managed_op;      /* an operation in progress; opaque */
struct image_op;

struct managed_options { /* all borrowed until managed_free() */
    struct uv_loop_s *loop;
    const char *state_dir, *run_dir, *libexec_dir;
    const char *policy; /* path of the node's policy, or NULL */
    const struct registry_settings *registry;
    struct container_host *host;
    struct plugins *plugins; /* where enabled plugins are registered */
    struct event_log *events;
};

/** managed_new() - read the records, and adopt or start the enabled plugins. Blocks; call it at
 * startup. An unreadable record is logged and skipped. Release the result with managed_free(). */
struct managed_plugins *managed_new(const struct managed_options *o);
/** managed_free() - end all operations with SW_E_CANCELED. The plugins keep running. */
void managed_free(struct managed_plugins *all);
/** managed_has_sandbox() - whether the sandbox @id belongs to a plugin. */
bool managed_has_sandbox(const struct managed_plugins *all, const char *id);
/** managed_register_stored() - for "swarmd --stop-all": register the enabled plugins with @plugins,
 * without adopting or starting them. Blocks. An unreadable record is logged and skipped. */
void managed_register_stored(const char *state_dir, const char *run_dir, struct plugins *plugins);
/** managed_stop_all() - for "swarmd --stop-all": stop the plugins and detach their mounts. They stay
 * enabled. Blocks, and needs no loop. Return: 0; -errno. */
[[nodiscard]] int managed_stop_all(const char *state_dir, const char *cgroup_parent,
                                   struct sw_err *err);

/** managed_find() - @all may be NULL. @out is borrowed until control returns to the loop.
 * Return: 0; SW_E_NOT_FOUND; SW_E_INVALID for an ambiguous prefix. */
[[nodiscard]] int managed_find(const struct managed_plugins *all, const char *name,
                               struct managed_plugin **out, struct sw_err *err);
/** managed_inspect() - the API's Plugin object, as a new reference. */
json_t *managed_inspect(const struct managed_plugin *p);
/** managed_list() - a new array of them. @all may be NULL. */
json_t *managed_list(const struct managed_plugins *all);
/** managed_bundle() - the directory for container_log_open(). Release it with sw_free(). */
char *managed_bundle(const struct managed_plugin *p);

/* ---- operations ---- */

struct managed_op_cb {
    /** on_lines() - the progress of a pull or push, in dockerd's format. */
    void (*on_lines)(void *arg, const char *text, size_t len);
    /** on_drain() - managed_create() can take more input. */
    void (*on_drain)(void *arg);
    /** on_done() - the last callback; the operation has been freed. If @err is NULL, the change is
     * on disk. @result is borrowed, and NULL except for managed_privileges(). */
    void (*on_done)(void *arg, json_t *result, const struct sw_err *err);
};

/** managed_op_new() - create an operation for one of the functions below. @cb must be static.
 *
 * If that function returns 0, on_done() follows from the loop. Otherwise call managed_op_cancel().
 * All return SW_E_NOT_FOUND for an unknown plugin, SW_E_INVALID for a wrong argument or a refusal by
 * the policy, and SW_E_CONFLICT if the plugin's state or another operation prevents this one. */
struct managed_op *managed_op_new(struct managed_plugins *all, const struct managed_op_cb *cb,
                                  void *arg);
/** managed_op_cancel() - release @op; no callback follows. A transfer is aborted, and any other step
 * is completed. */
void managed_op_cancel(struct managed_op *op);
/** managed_op_name() - the full name of the plugin of a started operation. Borrowed. */
const char *managed_op_name(const struct managed_op *op);
/** managed_op_input() - where the tar of managed_create() goes, for image_input(); NULL once it is
 * no longer read. Borrowed until control returns to the loop. */
struct image_op *managed_op_input(const struct managed_op *op);

struct managed_source {
    const char *remote;    /* a reference in a registry */
    const char *auth;      /* X-Registry-Auth, or NULL */
    const json_t *granted; /* the privileges that the user has accepted, or NULL */
};

/** managed_privileges() - fetch the config; the result is an array of PluginPrivilege. */
[[nodiscard]] int managed_privileges(struct managed_op *op, const struct managed_source *from,
                                     struct sw_err *err);
/** managed_install() - pull a plugin, which is then disabled. @name is "" for that of the remote. */
[[nodiscard]] int managed_install(struct managed_op *op, const char *name,
                                  const struct managed_source *from, struct sw_err *err);
/** managed_upgrade() - replace the config and the root file system of a disabled plugin. Its
 * settings and the files in its propagated mount are kept. */
[[nodiscard]] int managed_upgrade(struct managed_op *op, const char *name,
                                  const struct managed_source *from, struct sw_err *err);
/** managed_create() - add a disabled plugin from a tar; see managed_op_input(). */
[[nodiscard]] int managed_create(struct managed_op *op, const char *name, struct sw_err *err);
/** managed_push() - push a plugin under its name, without its settings. */
[[nodiscard]] int managed_push(struct managed_op *op, const char *name, const char *auth,
                               struct sw_err *err);
/** managed_set() - apply an array of "NAME[.FIELD]=VALUE" to a disabled plugin, all or none. */
[[nodiscard]] int managed_set(struct managed_op *op, const char *name, const json_t *assignments,
                              struct sw_err *err);
/** managed_enable() - start a plugin. It stays disabled unless it listens within @timeout_ms. */
[[nodiscard]] int managed_enable(struct managed_op *op, const char *name, int64_t timeout_ms,
                                 struct sw_err *err);
/** managed_disable() - stop a plugin. @force: even if it has volumes. */
[[nodiscard]] int managed_disable(struct managed_op *op, const char *name, bool force,
                                  struct sw_err *err);
/** managed_remove() - remove a plugin. @force: even if it is enabled or has volumes. */
[[nodiscard]] int managed_remove(struct managed_op *op, const char *name, bool force,
                                 struct sw_err *err);

#endif
