/* SPDX-License-Identifier: Apache-2.0
 * volumes.h - requests to move or restore volumes, and to make a copy current. The rules of control.h apply. */
#ifndef SWARM_MANAGER_API_CONTROL_VOLUMES_H
#define SWARM_MANAGER_API_CONTROL_VOLUMES_H

#include "manager/api/control/control.h"
#include "manager/backup/volume_restore/restore.h"
#include "manager/storage/move/volume_move.h"
#include "manager/storage/use/use.h"

/** control_volume_move() - start a move. @moves is borrowed, and @request is copied; its time is
 * ignored. @done gets the id of the move in decimal. The errors are those of volume_moves_start(). */
[[nodiscard]] int control_volume_move(struct control *c, struct volume_moves *moves,
                                      const struct volume_move_request *request, control_done *done,
                                      void *arg, struct sw_err *err);

/** control_volume_move_cancel() - abort the move @id. The errors are those of
 * volume_moves_cancel(). */
[[nodiscard]] int control_volume_move_cancel(struct control *c, uint64_t id, control_done *done,
                                             void *arg, struct sw_err *err);

/** control_volume_use() - commit volume_use(), and return its errors. @request is copied; its time
 * is ignored. */
[[nodiscard]] int control_volume_use(struct control *c, const struct volume_use_request *request,
                                     control_done *done, void *arg, struct sw_err *err);

/** control_volume_restore() - store @request (copied). @done gets its ID.
 * @lost: NULL; for a lost node, the answer of volume_restore_lost_node(), borrowed for the call
 * Return: as that or volume_restore_create(); SW_E_NOT_MODIFIED if a lost node needs no further restore. */
[[nodiscard]] int control_volume_restore(struct control *c, const Swarm__V1__VolumeRestore *request,
                                         json_t *lost, control_done *done, void *arg,
                                         struct sw_err *err);
/** control_volume_restore_cancel() - make @stored fail, unless it changes meanwhile. */
[[nodiscard]] int control_volume_restore_cancel(struct control *c,
                                                const Swarm__V1__Resource *stored,
                                                control_done *done, void *arg, struct sw_err *err);

#endif
