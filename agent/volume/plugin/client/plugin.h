/* SPDX-License-Identifier: Apache-2.0
 * plugin.h - the volume plugins of this node.
 *
 * A plugin is either found in one of Docker's plugin directories, or registered by the code that
 * runs managed plugins. "NAME" and "NAME:latest" are the same plugin. Everything runs on the loop
 * thread. Source: Docker's "Plugin API" and "Volume plugins" pages. */
#ifndef SWARM_AGENT_VOLUME_PLUGIN_CLIENT_PLUGIN_H
#define SWARM_AGENT_VOLUME_PLUGIN_CLIENT_PLUGIN_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/err.h"
#include "common/base/strs.h"

struct plugins; /* opaque */
struct uv_loop_s;

struct plugins_options {
    struct uv_loop_s *loop;  /* borrowed */
    const char *const *dirs; /* searched in this order; borrowed */
    size_t n_dirs;
    bool default_dirs; /* if @n_dirs is 0, search Docker's directories */
    /** count_volumes() - the number of this node's volumes of the plugin @name. May be NULL. */
    size_t (*count_volumes)(void *arg, const char *name);
    /** on_change() - a plugin has become available or unavailable. May be NULL. */
    void (*on_change)(void *arg);
    void *arg;
};

/** plugins_new() - create the table; release it with plugins_free(). @o is copied. */
struct plugins *plugins_new(const struct plugins_options *o);
/** plugins_free() - all calls (call.h) must have ended. @all may be NULL. */
void plugins_free(struct plugins *all);

struct plugin_registration { /* all copied */
    const char *name;        /* with its tag, as "docker plugin ls" shows it */
    const char *socket;      /* path on the host; at most 107 bytes */
    /* The plugin reports mount points in its own root. Those below @propagated_mount are found
     * below @propagated_host on the host, and others below @rootfs. Each may be NULL. */
    const char *propagated_mount;
    const char *propagated_host;
    const char *rootfs;
};

/** plugins_register() - add an enabled managed plugin, or replace its registration. It need not
 * listen yet, because calls wait for it. Register it again after each restart of its process. */
void plugins_register(struct plugins *all, const struct plugin_registration *r);
/** plugins_unregister() - remove a disabled plugin. An unknown @name is ignored. */
void plugins_unregister(struct plugins *all, const char *name);
/** plugins_count_volumes() - the number of this node's volumes that belong to the plugin @name,
 * whether or not it is registered. Docker calls a plugin with volumes "in use". */
size_t plugins_count_volumes(const struct plugins *all, const char *name);

/** plugins_scan() - look for new plugins in the directories now. It also happens periodically. */
void plugins_scan(struct plugins *all);
/** plugins_expect() - the node has volumes of the plugin @name (copied). While that is so, calls wait
 * for the plugin to appear, and its absence is a problem of the node. */
void plugins_expect(struct plugins *all, const char *name);

enum plugin_state {
    PLUGIN_UNKNOWN,    /* not in the table */
    PLUGIN_ACTIVATING, /* the first handshake has not ended */
    PLUGIN_READY,
    PLUGIN_FAILED,  /* it is missing or does not answer */
    PLUGIN_REFUSED, /* it is not a volume plugin, or its spec file cannot be used */
};
enum plugin_state plugins_state(const struct plugins *all, const char *name);
/** plugins_names() - add the names of the plugins in @state to the sorted list @out. @all may be
 * NULL. */
void plugins_names(const struct plugins *all, enum plugin_state state, struct sw_strs *out);
/** plugins_full_name() - the name under which @name is listed, or else @name. Borrowed until the next
 * iteration of the loop. */
const char *plugins_full_name(const struct plugins *all, const char *name);
/** plugins_is_global() - whether the plugin has reported that all nodes see the same volumes. */
bool plugins_is_global(const struct plugins *all, const char *name);
/** plugins_host_path() - where the host sees the mount point @path that the plugin has reported.
 * Returned; release with sw_free(). */
char *plugins_host_path(const struct plugins *all, const char *name, const char *path);

#endif
