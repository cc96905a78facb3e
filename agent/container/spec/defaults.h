/* SPDX-License-Identifier: Apache-2.0
 * defaults.h - what this node gives containers that do not ask for something else. Pure.
 *
 * They are put in at each start and are no part of a container's record, so a change of the node's
 * options reaches old containers, too. */
#ifndef SWARM_AGENT_CONTAINER_SPEC_DEFAULTS_H
#define SWARM_AGENT_CONTAINER_SPEC_DEFAULTS_H

#include <sys/resource.h>

#include "agent/net/net.h"
#include "agent/sandbox/container.h"

struct ctr_defaults {                              /* {0}: none */
    struct net_dns dns;                            /* borrowed */
    uint32_t host_addr;                            /* of ports published from the node's bridge */
    struct container_ulimit ulimits[RLIM_NLIMITS]; /* by resource; without a name: none */
    int64_t shm_bytes;
    bool init;
    bool no_new_privileges;
};

/** ctr_defaults_set_ulimit() - "nofile=1024:4096", "core=-1". Return: 0; SW_E_INVALID. */
int ctr_defaults_set_ulimit(struct ctr_defaults *d, const char *text, struct sw_err *err);
/** ctr_defaults_dns() - fill those of @dns' lists that are empty; it then borrows as @d does. */
void ctr_defaults_dns(const struct ctr_defaults *d, struct net_dns *dns);

#endif
