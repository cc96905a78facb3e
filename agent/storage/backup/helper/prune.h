/* SPDX-License-Identifier: Apache-2.0
 * prune.h - remove backups and the data that no manifest names any more.
 *
 * Manifests are removed before their data, so an interruption leaves no damaged backup. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_PRUNE_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_PRUNE_H

#include "agent/storage/backup/helper/operation.h"

/** prune_and_check() - remove the expired backups, and check the part CheckPart of the repository.
 * Return: 0; -EBUSY if the repository is in use; the other errors of restic.h. */
int prune_and_check(struct operation *op, struct sw_err *err);
/** prune_remove() - remove the backup ID. The last copy of a volume needs Force. */
operation_fn prune_remove;

#endif
