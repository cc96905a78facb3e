/* SPDX-License-Identifier: Apache-2.0
 * state.h - the cluster state in the repository, and its key.
 *
 * The state is a file of "swarm backup", so it is encrypted a second time, with a key that follows
 * from the repository's password. The repository keeps every such key in a snapshot of its own, so that
 * older backups stay readable after the password has changed. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_REPOSITORY_STATE_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_REPOSITORY_STATE_H

#include "agent/storage/backup/helper/catalog.h"

/** state_save() - store the cluster state, and make it the item of @entry. Return: 0; < 0. */
[[nodiscard]] int state_save(struct operation *op, Swarm__V1__ManifestEntry *entry,
                             struct sw_err *err);
/** state_store_key() - store the key of the current password, unless @c has it. @c may be NULL.
 * Return: 0; the errors of restic.h. */
[[nodiscard]] int state_store_key(struct operation *op, const struct catalog *c,
                                  struct sw_err *err);
/** state_open() - read the item of @entry and decrypt it. operation_state_key() then gives the key that
 * has done so. Return: 0; SW_E_CORRUPT; SW_E_UNAUTHORIZED if no key opens it; the errors of restic.h. */
[[nodiscard]] int state_open(struct operation *op, const Swarm__V1__ManifestEntry *entry,
                             struct sw_err *err);

#endif
