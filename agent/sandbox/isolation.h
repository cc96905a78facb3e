/* SPDX-License-Identifier: Apache-2.0
 * isolation.h - user namespace and AppArmor profile: what the node gives, what a container gets. */
#ifndef SWARM_AGENT_SANDBOX_ISOLATION_H
#define SWARM_AGENT_SANDBOX_ISOLATION_H

#include "agent/sandbox/container.h"
#include "agent/sandbox/core/userns.h"

struct container_isolation {
    struct userns_map ids;
    char apparmor[256]; /* "": no profile */
};

/** container_host_remaps() - do containers get a user namespace unless they say otherwise? */
bool container_host_remaps(const struct container_host *host);
/** container_host_has_apparmor() - likewise the profile CONTAINER_APPARMOR. */
bool container_host_has_apparmor(const struct container_host *host);

/** container_ids() - those that a container of @spec would get now. Return: 0; as subid_find(). */
int container_ids(const struct container_host *host, const struct container_spec *spec,
                  struct userns_map *out, struct sw_err *err);

/** container_isolation_of() - what it was last created with, whatever the node's settings are now.
 * Return: 0; SW_E_NOT_FOUND. */
int container_isolation_of(const char *bundle, struct container_isolation *out, struct sw_err *err);

#endif
