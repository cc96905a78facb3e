/* SPDX-License-Identifier: Apache-2.0
 * backup_choice.h - what the labels of a service say about the backup of a folder.
 * Its node reads them in the same way (agent/api/backup/writers.c). Pure. */
#ifndef SWARM_MANAGER_BACKUP_DATA_PLACES_BACKUP_CHOICE_H
#define SWARM_MANAGER_BACKUP_DATA_PLACES_BACKUP_CHOICE_H

#include "common/rules/service/backup_mount.h"
#include "manager/view/view.h"

/** backup_choice_of() - for the mount at @target in the container. */
enum sw_folder_backup backup_choice_of(const Swarm__V1__ServiceSpec *spec, const char *target);

#endif
