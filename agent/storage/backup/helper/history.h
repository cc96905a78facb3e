/* SPDX-License-Identifier: Apache-2.0
 * history.h - the backups of one volume, for "swarm snapshot ls --volume". */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_HISTORY_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_HISTORY_H

#include "agent/storage/backup/helper/operation.h"

/** history_list() - a row for each entry of Volume ([NODE/]NAME) in each backup, newest first. */
operation_fn history_list;

#endif
