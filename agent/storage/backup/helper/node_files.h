/* SPDX-License-Identifier: Apache-2.0
 * node_files.h - put the hooks and the swarmd.conf of each node into the manifest. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_NODE_FILES_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_NODE_FILES_H

#include "agent/storage/backup/helper/backup.h"

/** node_files_save() - a node that does not answer keeps the files of the previous backup.
 * Return: 0; SW_E_CANCELED. */
int node_files_save(struct backup *b, struct sw_err *err);

#endif
