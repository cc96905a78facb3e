/* SPDX-License-Identifier: Apache-2.0
 * prune.h - remove backups and the data that no manifest names any more.
 *
 * Manifests are removed or reduced before their data, so an interruption leaves no damaged backup. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_REPOSITORY_PRUNE_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_REPOSITORY_PRUNE_H

#include "agent/storage/backup/helper/catalog.h"

#define PRUNE_REMOVED 1

/** prune_expired() - apply the retention to @c, which may be loaded again, and report what is left. If
 * nothing has expired, restic is not started. A server that refuses to delete is no failure.
 * Return: 0; -EBUSY if the repository is in use; the other errors of restic.h. */
[[nodiscard]] int prune_expired(struct operation *op, struct catalog *c, struct sw_err *err);
/** prune_when_full() - the same after a run has found the repository full. It also frees what that run has
 * stored. @failed: its manifest so far; may be NULL. Return: also PRUNE_REMOVED if backups had expired. */
[[nodiscard]] int prune_when_full(struct operation *op, const Swarm__V1__Manifest *failed,
                                  struct sw_err *err);
/** prune_remove() - remove the backup ID. The last copy of a volume needs Force. */
operation_fn prune_remove;

#endif
