/* SPDX-License-Identifier: Apache-2.0
 * volume_index.h - find the volumes of a Restore record by node and name. Private to this folder. */
#ifndef SWARM_MANAGER_BACKUP_CLUSTER_RESTORE_VOLUME_INDEX_H
#define SWARM_MANAGER_BACKUP_CLUSTER_RESTORE_VOLUME_INDEX_H

#include "common/base/strs.h"
#include "manager/backup/cluster_restore/restore.h"

struct restore_index { /* {0} is empty */
    struct sw_map entries;
    struct sw_strs keys;
};

/** restore_index_get() - the entry that was put under @node_id and @name, or NULL. */
Swarm__V1__RestoreVolume *restore_index_get(const struct restore_index *index, const char *node_id,
                                            const char *name);
/** restore_index_put() - @volume is borrowed, and the strings are copied. */
void restore_index_put(struct restore_index *index, const char *node_id, const char *name,
                       Swarm__V1__RestoreVolume *volume);
/** restore_index_open() - like restore_index_get(), but adds a missing entry to @r and @index. */
Swarm__V1__RestoreVolume *restore_index_open(struct restore_index *index, Swarm__V1__Restore *r,
                                             const char *node_id, const char *hostname,
                                             const char *name);
void restore_index_fini(struct restore_index *index);

#endif
