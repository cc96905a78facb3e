/* SPDX-License-Identifier: Apache-2.0
 * backup_choice.h - what the labels of a service say about the backup of a folder or volume.
 * Its node reads them in the same way (agent/api/backup/writers.c). Pure. */
#ifndef SWARM_MANAGER_BACKUP_DATA_PLACES_BACKUP_CHOICE_H
#define SWARM_MANAGER_BACKUP_DATA_PLACES_BACKUP_CHOICE_H

#include "common/rules/service/backup_mount.h"
#include "manager/view/view.h"

/** backup_choice_of() - for the mount at @target in the container. */
enum sw_folder_backup backup_choice_of(const Swarm__V1__ServiceSpec *spec, const char *target);
/** folder_record_is_path() - true if the name of @record, which is that of a folder, is its whole path on any node. */
bool folder_record_is_path(const Swarm__V1__Volume *record);
/** backup_wants_home() - true if a service has a replica whose home for @record is @home, and its labels do not leave
 * the volume or folder out. A service without replicas counts. The labels of the volume itself are not known. */
bool backup_wants_home(const struct view *v, const Swarm__V1__Volume *record,
                       const Swarm__V1__VolumeCopy *home);
/** backup_omits_folder() - true if services use @home, and the labels of each leave the folder out. */
bool backup_omits_folder(const struct view *v, const Swarm__V1__Volume *record,
                         const Swarm__V1__VolumeCopy *home);

#endif
