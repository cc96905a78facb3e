/* SPDX-License-Identifier: Apache-2.0
 * move_state.h - what a move to or from another node does to this node's volumes, durably.
 *
 *   source:  NONE --> FROZEN --> NONE        (volume_move_remove() deletes the volumes in FROZEN)
 *   target:  NONE --> RECEIVING --> VERIFIED --> INSTALLED --> NONE, or from any stage to NONE
 *
 * In FROZEN, RECEIVING and VERIFIED, the names are reserved: no volume can be created or removed
 * under them, and no container can be created with them. In INSTALLED, containers can use the
 * volumes, but they still cannot be removed. All functions run on the loop thread. */
#ifndef SWARM_AGENT_VOLUME_MOVE_STATE_H
#define SWARM_AGENT_VOLUME_MOVE_STATE_H

#include "agent/volume/volume.h"

#define VOLUME_MOVE_NONE      SWARM__V1__VOLUME_MOVE_STATE__STAGE__NONE
#define VOLUME_MOVE_FROZEN    SWARM__V1__VOLUME_MOVE_STATE__STAGE__FROZEN
#define VOLUME_MOVE_RECEIVING SWARM__V1__VOLUME_MOVE_STATE__STAGE__RECEIVING
#define VOLUME_MOVE_VERIFIED  SWARM__V1__VOLUME_MOVE_STATE__STAGE__VERIFIED
#define VOLUME_MOVE_INSTALLED SWARM__V1__VOLUME_MOVE_STATE__STAGE__INSTALLED

/** volume_move_stage() - the stage of the move @id on this node; NONE for an unknown move. */
Swarm__V1__VolumeMoveState__Stage volume_move_stage(const struct volumes *all, uint64_t id);
/** volume_moves_each() - call @visit with the ID of each move that this node has a state for. */
void volume_moves_each(const struct volumes *all, void (*visit)(void *arg, uint64_t id), void *arg);

/** volumes_dir() - the directory that contains NAME/_data for each volume; borrowed. */
const char *volumes_dir(const struct volumes *all);
/** volume_move_copy_dir() - likewise for the hidden copies of the move @id. Return: returned,
 * release with sw_free(). */
char *volume_move_copy_dir(const struct volumes *all, uint64_t id);

/** Called once, on the loop, when a change is on disk, unless volumes_free() comes first. @err is
 * NULL on success. After a failure, the change can be repeated. */
typedef void volume_move_done(void *arg, const struct sw_err *err);

/**
 * volume_move_enter() - put a move into the stage that @next gives; one change at a time
 * @next: copied
 *
 * FROZEN and RECEIVING reserve the names at once. RECEIVING first removes volumes of these names that are
 * empty and unused. INSTALLED renames the hidden copies into place. NONE deletes the hidden copies, and never a volume.
 *
 * Return: 0, and @done will be called; SW_E_INVALID for a bad name; SW_E_UNAVAILABLE if another move
 * still reserves a name; SW_E_CONFLICT if RECEIVING finds any other volume of that name; -errno.
 */
[[nodiscard]] int volume_move_enter(struct volumes *all, const Swarm__V1__VolumeMoveState *next,
                                    volume_move_done *done, void *arg, struct sw_err *err);

/** volume_move_remove() - delete the volumes of the move @id, which must be FROZEN, even if stopped
 * containers refer to them. The names stay reserved. The hostname @target (borrowed) is recorded for
 * volume_check_not_moved_away(). Return: 0, and @done will be called; -errno. */
[[nodiscard]] int volume_move_remove(struct volumes *all, uint64_t id, const char *target,
                                     volume_move_done *done, void *arg, struct sw_err *err);

#endif
