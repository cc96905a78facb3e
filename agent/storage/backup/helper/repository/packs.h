/* SPDX-License-Identifier: Apache-2.0
 * packs.h - remove damaged packs from the repository and from its index.
 *
 * restic 0.17 and later rescue the intact blobs of such a pack. Earlier versions have no command for it,
 * so the file is deleted, with its intact blobs. In both cases, the work directory keeps a copy. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_REPOSITORY_PACKS_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_REPOSITORY_PACKS_H

#include "agent/storage/backup/helper/operation.h"
#include "common/base/strs.h"

/** packs_remove() - remove the packs @ids, if any, and rebuild the index.
 * Return: 0; the errors of restic.h; SW_E_FORBIDDEN if the server refuses to delete one. */
[[nodiscard]] int packs_remove(struct operation *op, const struct sw_strs *ids, struct sw_err *err);

#endif
