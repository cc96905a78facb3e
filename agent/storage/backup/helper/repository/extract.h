/* SPDX-License-Identifier: Apache-2.0
 * extract.h - give the last copies of small volumes a snapshot of their own.
 *
 * Small volumes share a snapshot, and restic 0.14 can only remove it as a whole. So the volumes that a
 * reduced backup still has are restored on this node and saved again, which uploads no contents. Once the
 * new snapshot has been verified, it gets TAG_COPY_OF, and the catalog prefers it to the shared one. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_REPOSITORY_EXTRACT_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_REPOSITORY_EXTRACT_H

#include "agent/storage/backup/helper/catalog.h"

#define EXTRACT_NOT_SHARED 1

/** extract_volumes() - copy the items that the reduced manifest @m has in @snapshot. Load @c again to see it.
 * Return: 0; EXTRACT_NOT_SHARED if the snapshot has nothing else; < 0. */
[[nodiscard]] int extract_volumes(struct operation *op, const struct catalog *c,
                                  const Swarm__V1__Manifest *m, const char *snapshot,
                                  struct sw_err *err);

#endif
