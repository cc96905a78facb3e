/* SPDX-License-Identifier: Apache-2.0
 * defaults.h - the node's default settings for containers. Pure.
 *
 * They are applied at each start and are not stored in a container's record, so a change of the
 * node's options also affects existing containers. */
#ifndef SWARM_AGENT_CONTAINER_SPEC_DEFAULTS_H
#define SWARM_AGENT_CONTAINER_SPEC_DEFAULTS_H

#include <sys/resource.h>

#include "agent/container/cdi/cdi.h"
#include "agent/net/net.h"
#include "agent/sandbox/container.h"

struct ctr_defaults {   /* zeroed: no defaults */
    struct net_dns dns; /* borrowed */
    uint32_t host_addr; /* for ports published from the default bridge */
    /* indexed by resource; unset if the name is NULL */
    struct container_ulimit ulimits[RLIM_NLIMITS];
    struct cdi_dirs cdi_dirs;
    int64_t shm_bytes;
    bool init;
    bool no_new_privileges;
    bool host_cgroup_ns; /* for tasks; the API fills it in for standalone containers */
};

/** ctr_defaults_set_ulimit() - parse "nofile=1024:4096" or "core=-1". Return: 0; SW_E_INVALID. */
[[nodiscard]] int ctr_defaults_set_ulimit(struct ctr_defaults *d, const char *text,
                                          struct sw_err *err);
/** ctr_defaults_dns() - fill the empty lists of @dns with the defaults, which stay borrowed. */
void ctr_defaults_dns(const struct ctr_defaults *d, struct net_dns *dns);

#endif
