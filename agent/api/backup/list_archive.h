/* SPDX-License-Identifier: Apache-2.0
 * list_archive.h - POST /snapshots/archive/list, with which swarm-snapshot has swarm-unpack parse a tar. */
#ifndef SWARM_AGENT_API_BACKUP_LIST_ARCHIVE_H
#define SWARM_AGENT_API_BACKUP_LIST_ARCHIVE_H

#include "agent/api/api_priv.h"

/** backup_on_list_archive() - respond with the list (common/backup/files.h) of the parameter "path" in the
 * streamed tar, and with recursive=1 of its subdirectories. The argument is the struct agent_api. */
http_handler backup_on_list_archive;

#endif
