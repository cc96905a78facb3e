/* SPDX-License-Identifier: Apache-2.0
 * world.h - a model leader with three nodes that run tasks, write to volumes and obey the orders of
 * volume moves. The contents of a volume are a counter of the writes to it.
 *
 * The oracle: a task starts and writes only on a copy that is not frozen and has every write made so
 * far, the source removes only a copy that the target has, and a node is given no order that it
 * cannot carry out. */
#ifndef SWARM_TESTS_UNIT_MANAGER_STORAGE_MOVE_WORLD_H
#define SWARM_TESTS_UNIT_MANAGER_STORAGE_MOVE_WORLD_H

#include "manager/storage/move/orders.h"
#include "manager/storage/move/volume_move.h"
#include "tests/sim/model.h"

#define NODES   3
#define VOLUMES 3 /* named "a", "b" and "c" */

struct copy {
    bool exists;
    bool moved_away; /* a real node would reject a task that expects the volume */
    unsigned writes;
    uint64_t id, token;    /* without an id, it is reported without an identity */
    uint64_t frozen_by;    /* id of a move */
    uint64_t installed_by; /* id of a move */
    uint64_t hidden_for;   /* id of the move that is copying it here */
    unsigned hidden_writes;
    uint64_t hidden_id, hidden_token;
};

struct node {
    uint64_t key;
    bool dead;
    int64_t killed_ns;
    bool slow;          /* it carries out no orders */
    bool lists_nothing; /* it reports the problem "volume-list" instead of its volumes */
    bool finds_empty;   /* it reports which of its volumes are empty */
    const char *error;  /* with which its orders before the commit fail; or NULL */
    struct copy copies[VOLUMES];
    Swarm__V1__VolumeMoveOrders *orders; /* as last received */
};

struct world {
    struct model m;
    struct volume_moves *moves;
    struct node nodes[NODES];
    unsigned writes[VOLUMES];
    bool lose_round; /* the leader dies before its next transaction is committed */
};

void world_init(struct world *w, uint64_t seed);
void world_fini(struct world *w);
void world_new_leader(struct world *w);

/* The single steps of a node. */
void world_send_orders(struct world *w, struct node *n);
void world_carry_out(struct world *w, struct node *n);
void world_run_tasks(struct world *w, struct node *n);
void world_describe(struct world *w, struct node *n);

/** world_kill() - the node loses power; the leader does not know yet. */
void world_kill(struct world *w, struct node *n);
void world_restart(struct world *w, struct node *n);
/** world_tick() - every node takes each step once, and 100 ms pass. */
void world_tick(struct world *w);

/** world_service() - a service that mounts the volume of each letter of @volumes. */
Swarm__V1__Service *world_service(Swarm__V1__Service *s, const char *volumes);
/** world_move() - ask for a move. Return: as volume_moves_start(). */
int world_move(struct world *w, const char *volume, unsigned from, unsigned to, struct sw_err *err);
/** world_cancel() - cancel the last move. Return: as volume_moves_cancel(). */
int world_cancel(struct world *w);
/** world_last_move() - NULL if there is none. */
const Swarm__V1__VolumeMove *world_last_move(const struct world *w);

#endif
