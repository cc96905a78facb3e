/* SPDX-License-Identifier: Apache-2.0
 * marked.h - the blocks of a copy that a comparison has marked as different. These functions block, may
 * run on any thread, and return 0 or an error of drbd/metadata.h. @dir is the directory of the copy. */
#ifndef SWARM_AGENT_STORAGE_REPLICATION_MARKED_H
#define SWARM_AGENT_STORAGE_REPLICATION_MARKED_H

#include "common/base/err.h"
#include "proto/replica_config.h"

struct marked_digests {
    uint64_t v[REPLICA_SAMPLES_MAX]; /* of each block's number and contents; never 0 */
    size_t n;
};

/** marked_digest() - read the marked blocks. More than REPLICA_SAMPLES_MAX are -E2BIG. */
[[nodiscard]] int marked_digest(const char *dir, struct marked_digests *out, struct sw_err *err);
/** marked_keep() - copy them durably to their offsets in the sparse file kept/@id.img, and list their numbers
 * in kept/@id.blocks. */
[[nodiscard]] int marked_keep(const char *dir, uint64_t id, struct sw_err *err);
/** marked_discard() - delete all such files. */
[[nodiscard]] int marked_discard(const char *dir, struct sw_err *err);

#endif
