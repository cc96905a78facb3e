/* SPDX-License-Identifier: Apache-2.0
 * replica_size.h - how large a replicated volume that grows by itself must be for its files. */
#ifndef SWARM_PROTO_REPLICA_SIZE_H
#define SWARM_PROTO_REPLICA_SIZE_H

#include "common/base/macro.h"
#include "swarm/v1/replication.pb-c.h"

#define REPLICA_MIB         ((uint64_t)1 << 20)
#define REPLICA_EMPTY_BYTES (64 * REPLICA_MIB) /* covers the journal */
#define REPLICA_INODE_BYTES 8192               /* its file system has an inode for each of these */

/** replica_size_for() - the least disk space, in whole MiB, that each copy needs for @data_bytes in @inodes
 * files and directories (0: unknown). The volume gets more only from what its disks can spare. */
static inline uint64_t replica_size_for(uint64_t data_bytes, uint64_t inodes)
{
    const uint64_t mib = SW_MAX(data_bytes, inodes * REPLICA_INODE_BYTES) / REPLICA_MIB;

    return SW_MIN(mib + mib / 4, (uint64_t)UINT32_MAX) * REPLICA_MIB + REPLICA_EMPTY_BYTES;
}

/** replica_used_bytes() - the part of the file system in @r that is in use, by blocks or by inodes. */
static inline uint64_t replica_used_bytes(const Swarm__V1__ReplicaReport *r)
{
    return SW_MAX(r->used_bytes, r->total_bytes * SW_MIN(r->inodes_percent, 100u) / 100);
}

#endif
