/* SPDX-License-Identifier: Apache-2.0
 * plugin.h - the volume plugins of this node.
 *
 * A plugin is either found in one of Docker's plugin directories, or registered by the code that
 * runs managed plugins. "NAME" and "NAME:latest" are the same plugin. Everything runs on the loop
 * thread. Source: Docker's "Plugin API" and "Volume plugins" pages. */
#ifndef SWARM_AGENT_PLUGIN_PLUGIN_H
#define SWARM_AGENT_PLUGIN_PLUGIN_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/err.h"

struct plugins; /* opaque */
struct uv_loop_s;

struct plugins_options {
    struct uv_loop_s *loop; /* borrowed */
    /** count_volumes() - the number of this node's volumes of the plugin @name. May be NULL. */
    size_t (*count_volumes)(void *arg, const char *name);
    /** on_change() - a plugin has become available or unavailable. May be NULL. */
    void (*on_change)(void *arg);
    void *arg;
};

/** plugins_new() - create the table; release it with plugins_free(). @o is copied. */
struct plugins *plugins_new(const struct plugins_options *o);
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

#endif
