/* SPDX-License-Identifier: Apache-2.0
 * isolation.h - the user namespace and AppArmor profile of a container, and the node's defaults. */
#ifndef SWARM_AGENT_SANDBOX_ISOLATION_H
#define SWARM_AGENT_SANDBOX_ISOLATION_H

#include "agent/sandbox/container.h"
#include "agent/sandbox/core/userns.h"

struct container_isolation {
    struct userns_map ids;
    char apparmor[256];  /* "": no profile */
    bool host_cgroup_ns; /* set by container_isolation_of() only */
};

/** container_host_remaps() - whether containers get a user namespace by default. */
bool container_host_remaps(const struct container_host *host);
/** container_host_has_apparmor() - whether containers get CONTAINER_APPARMOR by default. */
bool container_host_has_apparmor(const struct container_host *host);

/** container_ids() - the ID mapping that a container with @spec would get now. Return: 0, or an
 * error of subid_find(). */
[[nodiscard]] int container_ids(const struct container_host *host,
                                const struct container_spec *spec, struct userns_map *out,
                                struct sw_err *err);

/** container_isolation_of() - the isolation that the container in @bundle was last created with,
 * regardless of the node's current settings. Return: 0 or SW_E_NOT_FOUND. */
[[nodiscard]] int container_isolation_of(const char *bundle, struct container_isolation *out,
                                         struct sw_err *err);

#endif
