/* SPDX-License-Identifier: Apache-2.0
 * list_files.h - the files in the backup of a volume, for "swarm snapshot files". */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_LIST_FILES_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_LIST_FILES_H

#include "agent/storage/backup/helper/operation.h"

/** list_files() - the path File of Volume, and what it contains, in the backup of choose_manifest().
 * The result is a list of common/backup/files.h, with the members ID, Node, SavedAt and Warnings. */
operation_fn list_files;

#endif
