/* SPDX-License-Identifier: Apache-2.0
 * replica_config.h - what the leader and the nodes both conclude from a ReplicaConfig. */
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

/* Of more marked blocks than this, no samples are taken. They are not all being written. */
#define REPLICA_SAMPLES_MAX 256

/** replica_without_proofs() - a copy of @c in which the fields after proof_epoch are cleared. */
static inline Swarm__V1__ReplicaConfig replica_without_proofs(const Swarm__V1__ReplicaConfig *c)
{
    Swarm__V1__ReplicaConfig out = *c;

    out.proven = out.doubted = out.compare = out.keep_image = false;
    out.min_paired = out.min_closed = out.basis = out.verify = out.keep = 0;
    out.ended = out.primary_kib = out.standby_kib = 0;
    return out;
}

/** replica_in_effect() - a copy of @c without the fields that an older leader has left unchanged. It
 * borrows the unknown fields of @c. */
static inline Swarm__V1__ReplicaConfig replica_in_effect(const Swarm__V1__ReplicaConfig *c)
{
    return c->proof_epoch == c->epoch ? *c : replica_without_proofs(c);
}

#endif
