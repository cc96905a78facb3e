/* SPDX-License-Identifier: Apache-2.0
 * volume_move.h - the control loop that moves local volumes between nodes. README.md has the stages.
 *
 * A move is a record in the cluster object. The loop advances it when the nodes report that they
 * have done what the stage asks of them (orders.h). The reports are kept in memory only, since the
 * nodes repeat them to a new leader.
 *
 * Pure: time comes with the call, changes go into the collection. One thread. */
#ifndef SWARM_MANAGER_STORAGE_MOVE_VOLUME_MOVE_H
#define SWARM_MANAGER_STORAGE_MOVE_VOLUME_MOVE_H

#include "common/base/time.h"
#include "manager/service/scheduler/scheduler.h"
#include "manager/volume/moving_volume.h"
#include "swarm/v1/volume_move.pb-c.h"

#define VOLUME_MOVES_ACTIVE_MAX 16
#define VOLUME_MOVES_KEPT       16 /* that have ended */
#define VOLUME_MOVE_VOLUMES_MAX 32
#define VOLUME_MOVE_TEXT_MAX    512 /* bytes of an error or a reason, with the terminator */
/* The last failed move of this many groups of volumes is kept for as long as their drain lasts. */
#define VOLUME_MOVES_FAILED_KEPT 128
/* The default limit of the pause, to which the longest stop grace period is added. */
#define VOLUME_MOVE_PAUSE_NS (300 * SW_NS_PER_S)
/* A move is aborted if its target reports no progress for this long while the tasks run. */
#define VOLUME_MOVE_STALL_NS (1800 * SW_NS_PER_S)

struct volume_moves; /* opaque */

/** volume_moves_new() - @scheduler is the leader's, and is borrowed. Return: the loop, to be released
 * with volume_moves_free(). */
struct volume_moves *volume_moves_new(struct scheduler *scheduler);
void volume_moves_free(struct volume_moves *m);

/** volume_moves_reset() - leadership was gained: forget all reports. */
void volume_moves_reset(struct volume_moves *m);
/** volume_moves_note() - an applied change, from a view observer. Cheap. */
void volume_moves_note(struct volume_moves *m, const struct view_change *c);

/** volume_moves_report() - take @report (borrowed) from the node with the key @node. It is ignored
 * unless that node takes part in the move. Return: true if a step is needed. */
bool volume_moves_report(struct volume_moves *m, const struct view *v, uint64_t node,
                         const Swarm__V1__VolumeMoveReport *report);

/**
 * volume_moves_step() - advance the moves, and start those that drains ask for
 * @now_ns: the leader's clock
 * @x:      must not have a change of the cluster object yet, so that a commit is one transaction
 *
 * Call it after scheduler_step(). A refused transaction needs no notice. Without moves and without
 * a node that services have to leave, it returns at once.
 * Return: when to call again at the latest, ns; 0: not before the next change or report.
 */
int64_t volume_moves_step(struct volume_moves *m, const struct view *v, int64_t now_ns,
                          struct txn *x);

struct volume_move_request {
    const char *volume;      /* borrowed */
    uint64_t source, target; /* node keys */
    int64_t pause_limit_ns;  /* 0: the default */
    int64_t now_ns;
};

/**
 * volume_moves_start() - add to @x a move of the volume, and of the other volumes of its users
 * @id: set on success
 *
 * Return: 0; SW_E_PRECONDITION or SW_E_CONFLICT with the reason for the refusal; SW_E_NOT_FOUND;
 * SW_E_UNAVAILABLE while a new leader loads its tables.
 */
[[nodiscard]] int volume_moves_start(struct volume_moves *m, const struct view *v,
                                     const struct volume_move_request *request, struct txn *x,
                                     uint64_t *id, struct sw_err *err);

/** volume_moves_cancel() - add to @x the abort of the move @id.
 * Return: 0; SW_E_NOT_FOUND; SW_E_CONFLICT if it is committed or aborted already. */
[[nodiscard]] int volume_moves_cancel(const struct view *v, uint64_t id, int64_t now_ns,
                                      struct txn *x, struct sw_err *err);

/** volume_moves_find() - the move @id, borrowed from @v, or NULL. */
const Swarm__V1__VolumeMove *volume_moves_find(const struct view *v, uint64_t id);

/** volume_move_stage_name() - @stage as the API and the log show it, such as "copying". Static. */
const char *volume_move_stage_name(Swarm__V1__VolumeMove__Stage stage);

struct volume_move_progress {
    uint32_t pass; /* 0: the target has not reported any */
    uint64_t copied_bytes, total_bytes;
    char waiting[2 * VOLUME_MOVE_TEXT_MAX]; /* what delays the move; may be any bytes, or "" */
};

/** volume_moves_progress() - what the nodes last reported about @move. */
void volume_moves_progress(const struct volume_moves *m, const struct view *v,
                           const Swarm__V1__VolumeMove *move, struct volume_move_progress *out);

#endif
