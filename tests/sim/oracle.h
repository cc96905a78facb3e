/* SPDX-License-Identifier: Apache-2.0
 * oracle.h - the oracle's records, shared by its two halves. */
#ifndef SWARM_TESTS_SIM_ORACLE_H
#define SWARM_TESTS_SIM_ORACLE_H

#include "tests/sim/world.h"

struct restart { /* a replacement made by the restart supervisor */
    uint64_t task, service, slot, node, version, iteration;
    bool counts;      /* counts as an attempt: the previous task exited by itself */
    int64_t since_ns; /* when it started running; 0 if it is not running */
    int64_t ran_ns;   /* time that it ran before that */
};

struct made { /* a task of a rolling update */
    uint64_t task, service, slot, version;
    uint64_t failed_index; /* of the entry that recorded its failure, or 0 */
    uint64_t
        removed_index; /* of the entry that deleted it after the autoscaler's scale-down, or 0 */
};

struct oracle {
    struct made *made;
    size_t n_made, cap_made;
    struct world *w;
    struct restart *restarts;
    size_t n_restarts, cap_restarts;
    struct sw_map full;  /* calm: services that had all tasks running when their update began */
    struct sw_map moves; /* service -> its moves since the faults and actions ended */
    struct sw_map failed_moves; /* service -> its moves that may have counted as failed */
    struct sw_map reaped; /* service -> view_index() when a failed task of its update was deleted */
    struct sw_map deleted; /* service and node -> view_index() when a task there was deleted */
    struct sw_map version_images; /* oracle_rollout.c: service and version -> hash of the image */
};

/** oracle_turn() - check that a changed task was not told to stop before its replacement was
 * ready. */
void oracle_turn(struct oracle *o, const struct view_task *vt, const Swarm__V1__Task *before);

/** oracle_awaits_move() - true if a service with swarm.drain-volume=move has the first volume of @vt,
 * which may then run on a node that is drained or that its constraints exclude. */
bool oracle_awaits_move(const struct oracle *o, const struct view_task *vt);

/** oracle_parallelism() - check that a new task does not exceed the parallelism of its update. */
void oracle_parallelism(struct oracle *o, const struct view_task *created);

/** oracle_rollout_change(), oracle_rollout_rest() - check stop, promotion, deadline, backoff and
 * history at each applied change, and for one service at rest. */
void oracle_rollout_change(struct oracle *o, const struct view_change *c);
void oracle_rollout_rest(struct oracle *o, const struct view_service *vs);
/** oracle_rollout_explains() - true if the update of @s has stopped for a promotion or because of
 * its deadline, and not because tasks failed. */
bool oracle_rollout_explains(const Swarm__V1__Service *s);

static inline unsigned long ul(uint64_t x)
{
    return (unsigned long)x;
}

static inline int update_state(const Swarm__V1__Service *s)
{
    return s->update_status != NULL ? (int)s->update_status->state : 0;
}

/* It takes resources of its node. */
static inline bool on_node(const Swarm__V1__Task *t)
{
    return t->node != 0 && status_state(t) >= TASK_STATE(ASSIGNED) && !status_ended(t);
}

#endif
