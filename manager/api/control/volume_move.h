/* SPDX-License-Identifier: Apache-2.0
 * volume_move.h - requests to start and cancel the move of a volume. The rules of control.h apply. */
#ifndef SWARM_MANAGER_API_CONTROL_VOLUME_MOVE_H
#define SWARM_MANAGER_API_CONTROL_VOLUME_MOVE_H

#include "manager/api/control/control.h"
#include "manager/storage/move/volume_move.h"

/** control_volume_move() - start a move. @moves is borrowed, and @request is copied; its time is
 * ignored. @done gets the id of the move in decimal. The errors are those of volume_moves_start(). */
int control_volume_move(struct control *c, struct volume_moves *moves,
                        const struct volume_move_request *request, control_done *done, void *arg,
                        struct sw_err *err);

/** control_volume_move_cancel() - abort the move @id. The errors are those of
 * volume_moves_cancel(). */
int control_volume_move_cancel(struct control *c, uint64_t id, control_done *done, void *arg,
                               struct sw_err *err);

#endif
