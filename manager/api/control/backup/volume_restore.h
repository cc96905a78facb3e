/* SPDX-License-Identifier: Apache-2.0
 * volume_restore.h - users' requests to restore volumes. The rules of control.h apply. */
#ifndef SWARM_MANAGER_API_CONTROL_BACKUP_VOLUME_RESTORE_H
#define SWARM_MANAGER_API_CONTROL_BACKUP_VOLUME_RESTORE_H

#include "manager/api/control/control.h"
#include "manager/backup/volume_restore/restore.h"

/** control_volume_restore() - store @request (copied). @done gets its ID.
 * @lost: NULL; for a lost node, the answer of volume_restore_lost_node(), borrowed for the call
 * Return: as that or volume_restore_create(); SW_E_NOT_MODIFIED if a lost node needs no further restore. */
int control_volume_restore(struct control *c, const Swarm__V1__VolumeRestore *request, json_t *lost,
                           control_done *done, void *arg, struct sw_err *err);
/** control_volume_restore_cancel() - make @stored fail, unless it changes meanwhile. */
int control_volume_restore_cancel(struct control *c, const Swarm__V1__Resource *stored,
                                  control_done *done, void *arg, struct sw_err *err);

#endif
