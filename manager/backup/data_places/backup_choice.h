/* SPDX-License-Identifier: Apache-2.0
 * backup_choice.h - what the labels of a service say about the backup of a bind mount or an anonymous volume.
 * Its node reads them in the same way (agent/api/backup/writers.c). Pure. */
#ifndef SWARM_MANAGER_BACKUP_DATA_PLACES_BACKUP_CHOICE_H
#define SWARM_MANAGER_BACKUP_DATA_PLACES_BACKUP_CHOICE_H

#include "manager/view/view.h"

enum backup_choice { /* if the writers disagree, the highest applies */
                     BACKUP_CHOICE_OFF,
                     BACKUP_CHOICE_NONE,
                     BACKUP_CHOICE_SAVE,
};

/** backup_choice_of() - for the mount at @target in the container. */
enum backup_choice backup_choice_of(const Swarm__V1__ServiceSpec *spec, const char *target);

#endif
