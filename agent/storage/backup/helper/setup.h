/* SPDX-License-Identifier: Apache-2.0
 * setup.h - prepare a repository for a schedule. No other operation creates one: if a repository is
 * missing later, a mount or a bucket has gone, and a new one would hide that. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_SETUP_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_SETUP_H

#include "agent/storage/backup/helper/operation.h"

/** setup_repository() - open or create the repository, and check that it is writable. The result has
 * Excluded, as in a manifest, and Warnings. */
operation_fn setup_repository;
/** setup_probe() - check that restic is recent enough. It does not open the repository. */
operation_fn setup_probe;

#endif
