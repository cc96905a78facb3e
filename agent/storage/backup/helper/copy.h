/* SPDX-License-Identifier: Apache-2.0
 * copy.h - copy volumes of one stack to those of another, without a repository. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_COPY_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_COPY_H

#include "agent/storage/backup/helper/operation.h"

/** copy_volumes() - the operation BACKUP_COPY. Each volume of the request has its source, and the labels for a new
 * volume, in its item. The request's id is the serial that the target stack must still have. The result has "Warnings", and in
 * "Kept" the volume with the former files of each target. */
operation_fn copy_volumes;

#endif
