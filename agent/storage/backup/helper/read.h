/* SPDX-License-Identifier: Apache-2.0
 * read.h - the operations that only read the repository. They work with read-only credentials. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_READ_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_READ_H

#include "agent/storage/backup/helper/operation.h"

/** read_list() - a summary of each backup, newest first. */
operation_fn read_list;
/** read_manifest() - the manifest of the backup ID. The default is the newest, preferably of the request's
 * cluster. With Volume ([NODE/]NAME) or ForCluster, it is that of choose_manifest(). */
operation_fn read_manifest;
/** read_restore() - POST the manifest entry Item to Path. An image also gets its tags back. */
operation_fn read_restore;

/** read_history() - for "swarm snapshot ls --volume":
 * a row for each entry of Volume ([NODE/]NAME) in each backup, newest first. */
operation_fn read_history;

#endif
