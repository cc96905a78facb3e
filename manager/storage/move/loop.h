/* SPDX-License-Identifier: Apache-2.0
 * loop.h - the state of the control loop. Private to this folder. */
#ifndef SWARM_MANAGER_STORAGE_MOVE_LOOP_H
#define SWARM_MANAGER_STORAGE_MOVE_LOOP_H

#include "manager/storage/move/volume_move.h"
#include "manager/view/key_queue.h"

struct node_report { /* the last one of a node */
    Swarm__V1__VolumeMoveOrder__Step reached;
    uint32_t pass;
    uint64_t copied_bytes, total_bytes;
    char error[VOLUME_MOVE_TEXT_MAX];
    char waiting[VOLUME_MOVE_TEXT_MAX];
};

struct move_reports {
    struct node_report source, target;
    uint64_t largest_pass_bytes;
    int64_t progress_ns; /* when a step last saw progress; 0: there has been some since */
};

struct drain_state {
    struct sw_map
        nodes; /* keys of those that are drained, or may exclude a user of their volumes */
    struct keys records;   /* that have changed, and may add to @nodes */
    bool is_complete;      /* otherwise all nodes and records must be read for @nodes */
    bool changed;          /* since the last search */
    bool services_changed; /* a specification, since the last step */
    size_t resume_at;      /* the users of homes that an unfinished pass has tried; see search() */
    int64_t searched_ns;
    int64_t retry_ns;   /* of the earliest failed move; 0: none */
    int64_t reasons_ns; /* when the reason of a stored refusal was last updated */
};

struct volume_moves {
    struct scheduler *scheduler;
    struct sw_map reports; /* id of an active move -> struct move_reports */
    struct drain_state drain;
};

struct move_step { /* the arguments of volume_moves_step() */
    struct volume_moves *m;
    const struct view *view;
    int64_t now_ns;
    struct txn *txn;
    int64_t wake_ns; /* its result */
};

/** move_step_wake() - ask for another step at @at_ns at the latest. */
static inline void move_step_wake(struct move_step *s, int64_t at_ns)
{
    if (s->wake_ns == 0 || at_ns < s->wake_ns)
        s->wake_ns = at_ns;
}

/** stages_advance() - move on to the next stage if @reports and the view allow it (stages.c). */
void stages_advance(struct move_step *s, const Swarm__V1__VolumeMove *move,
                    struct move_reports *reports);
/** stages_blocking_task() - a task that keeps @move in its stage, borrowed, or NULL. */
const struct view_task *stages_blocking_task(const struct view *v,
                                             const Swarm__V1__VolumeMove *move);

/** drain_note(), drain_step() - start the moves that drained nodes need (drain.c). */
void drain_note(struct drain_state *d, const struct view_change *c);
void drain_step(struct move_step *s);
/** drain_is_possible() - false if drain_step() has nothing to do. */
bool drain_is_possible(const struct drain_state *d, const struct view *v);
/** drain_reset() - free the memory of @d, and leave it as new. */
void drain_reset(struct drain_state *d);

#endif
