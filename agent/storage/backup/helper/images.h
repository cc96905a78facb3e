/* SPDX-License-Identifier: Apache-2.0
 * images.h - save the images that no registry has. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_IMAGES_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_IMAGES_H

#include "agent/storage/backup/helper/backup.h"

/** images_save() - add those of the leader's candidates (manager/dispatcher/image/unpublished.h) to the
 * manifest. Return: 0, also if some could not be read; < 0 if the backup cannot continue. */
int images_save(struct backup *b, struct sw_err *err);

#endif
