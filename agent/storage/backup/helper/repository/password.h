/* SPDX-License-Identifier: Apache-2.0
 * password.h - the two steps that replace the repository's password.
 *
 * The leader stores the new password between them, so the stored one always opens the repository. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_REPOSITORY_PASSWORD_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_REPOSITORY_PASSWORD_H

#include "agent/storage/backup/helper/operation.h"

/** password_add() - add NewPassword. The result is a BackupRequest for password_remove(), whose KeyIDs
 * are the keys that the repository had before. */
operation_fn password_add;
/** password_remove() - remove restic's keys KeyIDs. */
operation_fn password_remove;

#endif
