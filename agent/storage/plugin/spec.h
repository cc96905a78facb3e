/* SPDX-License-Identifier: Apache-2.0
 * spec.h - translate a plugin's config into the specification of a sandbox. Pure; any thread. */
#ifndef SWARM_AGENT_STORAGE_PLUGIN_SPEC_H
#define SWARM_AGENT_STORAGE_PLUGIN_SPEC_H

#include <jansson.h>

#include "agent/sandbox/container.h"
#include "common/base/strs.h"

struct plugin_spec {
    struct container_spec container; /* without ID, bundle and root file system */
    /* private: what @container points to */
    json_t *config;
    struct sw_strs argv, env, capabilities, tmpfs_options;
    struct container_mount *mounts;
    struct container_device *devices;
};

/** plugin_spec_init() - fill @s with what @config asks for, after plugin_config_apply() with
 * @values, which may be NULL. Both are copied. Call plugin_spec_fini() even after a failure.
 * Return: 0; SW_E_INVALID, or SW_E_UNSUPPORTED, with the name of the field. */
[[nodiscard]] int plugin_spec_init(struct plugin_spec *s, const json_t *config,
                                   const json_t *values, struct sw_err *err);
/** plugin_spec_add_standard_mounts() - add the mounts that need no privilege: the directory of the
 * socket, the propagated mount and the resolver's files. The paths are borrowed. Call it once. */
void plugin_spec_add_standard_mounts(struct plugin_spec *s, const char *socket_dir,
                                     const char *propagated_dir);
/** plugin_spec_fini() - also accepts a zeroed struct. */
void plugin_spec_fini(struct plugin_spec *s);

#endif
