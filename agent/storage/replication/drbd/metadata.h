/* SPDX-License-Identifier: Apache-2.0
 * metadata.h - read DRBD's metadata from the file of a copy. The device may be attached. These functions
 * block, and return 0, SW_E_CORRUPT or -errno.
 *
 * Source: Linux, struct meta_data_on_disk in drivers/block/drbd/drbd_main.c. */
#ifndef SWARM_AGENT_STORAGE_REPLICATION_DRBD_METADATA_H
#define SWARM_AGENT_STORAGE_REPLICATION_DRBD_METADATA_H

#include <stdint.h>

#include "common/base/err.h"

#define DRBD_BLOCK_BYTES 4096 /* of one bit in the bitmap */

/** drbd_read_generation() - the current UUID of the copy in the directory @dir, and its bitmap UUID, which
 * is the former current one if it has continued without the peer's disk. Both are without the role's bit. */
[[nodiscard]] int drbd_read_generation(const char *dir, uint64_t *generation, uint64_t *parent,
                                       struct sw_err *err);

/** drbd_visit_marked() - call @visit for each block that the stored bitmap marks, in ascending order. DRBD
 * stores it when a comparison or a connection ends. A negative result of @visit ends the call. */
[[nodiscard]] int drbd_visit_marked(const char *dir,
                                    int (*visit)(void *arg, uint64_t block, struct sw_err *err),
                                    void *arg, struct sw_err *err);

#endif
