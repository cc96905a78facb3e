/* SPDX-License-Identifier: Apache-2.0
 * mock_plugin.h - the volume plugin "disks:latest", which can have the one volume "data" and mounts it at
 * /host/data. It replaces the HTTP client, so link with --wrap for http_call_start, _write and _cancel. */
#ifndef SWARM_TESTS_UNIT_AGENT_VOLUME_MOCK_PLUGIN_H
#define SWARM_TESTS_UNIT_AGENT_VOLUME_MOCK_PLUGIN_H

#include "agent/volume/plugin/client/plugin.h"
#include "common/base/buf.h"

extern struct mock_plugin {
    bool down, exists;
    const char *hangs, *fails; /* a method, or "" */
    struct sw_buf calls;       /* those that change something */
} mock_plugin;

/** mock_plugin_reset() - call it before and after each test. */
void mock_plugin_reset(void);
/** mock_plugins_new() - Return: a table with only this plugin; release with plugins_free(). */
struct plugins *mock_plugins_new(struct uv_loop_s *loop);

#endif
