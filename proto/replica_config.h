/* SPDX-License-Identifier: Apache-2.0
 * replica_config.h - the comparison of two ReplicaConfigs that the leader and the nodes both make. */
#ifndef SWARM_PROTO_REPLICA_CONFIG_H
#define SWARM_PROTO_REPLICA_CONFIG_H

#include <stdbool.h>

#include "swarm/v1/replication.pb-c.h"

/** replica_has_diverged() - true if a copy whose stored configuration has these two times may have writes
 * that @c lacks and that no "volume promote" has given up. See rule 12 in manager/volume/replicated. */
static inline bool replica_has_diverged(uint64_t promoted_ns, uint64_t confirmed_ns,
                                        const Swarm__V1__ReplicaConfig *c)
{
    return promoted_ns != c->promoted_ns && confirmed_ns > c->promoted_ns;
}

#endif
