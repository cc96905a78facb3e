/* SPDX-License-Identifier: Apache-2.0
 * recheck.h - the damaged items that "restic check" does not report.
 *
 * It knows nothing of manifests, so it misses a snapshot that is gone, a digest that differs, and a
 * cluster state whose key is lost.
 * Items have the form of SnapshotDamage.items. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_REPOSITORY_RECHECK_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_REPOSITORY_RECHECK_H

#include "agent/storage/backup/helper/catalog.h"

/** recheck_item() - find out whether @item, which "verify" has reported, is still damaged.
 * @read: read it again; otherwise only look for a backup that has it.
 * Return: 1 if it is, or may be; 0 if it is intact or no backup has it; SW_E_CANCELED; SW_E_DEADLINE. */
[[nodiscard]] int recheck_item(struct operation *op, struct catalog *c, const char *item, bool read,
                               struct sw_err *err);
/** recheck_states() - if the sorted list @items has a stored key, add the cluster states that can no longer
 * be decrypted. Return: 0; the errors of state_open() if that cannot be found out. */
[[nodiscard]] int recheck_states(struct operation *op, struct catalog *c, struct sw_strs *items,
                                 struct sw_err *err);

#endif
