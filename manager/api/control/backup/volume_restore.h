/* SPDX-License-Identifier: Apache-2.0
 * volume_restore.h - users' requests to restore volumes. The rules of control.h apply. */
#ifndef SWARM_MANAGER_API_CONTROL_BACKUP_VOLUME_RESTORE_H
#define SWARM_MANAGER_API_CONTROL_BACKUP_VOLUME_RESTORE_H

#include "manager/api/control/control.h"
#include "manager/backup/volume_restore/restore.h"

/** control_volume_restore() - store @request (copied). @done gets its ID. Return: as volume_restore_create(). */
int control_volume_restore(struct control *c, const Swarm__V1__VolumeRestore *request,
                           control_done *done, void *arg, struct sw_err *err);
/** control_volume_restore_cancel() - make @stored fail, unless it changes meanwhile. */
int control_volume_restore_cancel(struct control *c, const Swarm__V1__Resource *stored,
                                  control_done *done, void *arg, struct sw_err *err);

#endif
