/* SPDX-License-Identifier: Apache-2.0
 * verify.h - take the steps of a restore, without a cluster or a volume to restore into. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_REPOSITORY_VERIFY_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_REPOSITORY_VERIFY_H

#include "agent/storage/backup/helper/operation.h"

/** verify_backup() - read every item of the backup ID, by default the newest, and report the outcome.
 * It writes nothing to the repository.
 * Return: 0 if the backup is complete and intact; SW_E_CORRUPT if it is damaged; SW_E_PRECONDITION if it
 * is partial; otherwise the reason why an item cannot be read now. */
operation_fn verify_backup;

#endif
