/* SPDX-License-Identifier: Apache-2.0
 * last_backup.h - when a home was last saved, also if its node was removed. Pure. */
#ifndef SWARM_MANAGER_VOLUME_LAST_BACKUP_H
#define SWARM_MANAGER_VOLUME_LAST_BACKUP_H

#include "manager/volume/record.h"

/** volume_last_backup_ns() - for @home of the volume or folder @name. Return: nanoseconds since 1970; 0 if no backup is
 * recorded, although an earlier one may have it. */
int64_t volume_last_backup_ns(const struct view *v, const char *name,
                              const Swarm__V1__VolumeCopy *home);

#endif
