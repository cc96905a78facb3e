/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/storage/move/record.h"

#include <assert.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/view/node/machine.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"

#define SERVICES_MAX 64
#define TO(x)        (1u << MOVE_STAGE(x))

static const unsigned next_stages[] = {
    [MOVE_STAGE(COPYING)] = TO(STOPPING) | TO(ABORTING),
    [MOVE_STAGE(STOPPING)] = TO(FINISHING) | TO(ABORTING),
    [MOVE_STAGE(FINISHING)] = TO(COMMITTED) | TO(ABORTING),
    /* COMPLETE only after a restore; ABORTING then, or if the target was removed */
    [MOVE_STAGE(COMMITTED)] = TO(CLEANING) | TO(ABORTING) | TO(COMPLETE),
    [MOVE_STAGE(CLEANING)] = TO(COMPLETE),
    [MOVE_STAGE(COMPLETE)] = 0,
    [MOVE_STAGE(ABORTING)] = TO(DISCARDING),
    [MOVE_STAGE(DISCARDING)] = TO(ABORTED),
    [MOVE_STAGE(ABORTED)] = 0,
};

static const char *const stage_names[] = {
    [MOVE_STAGE(COPYING)] = "copying",     [MOVE_STAGE(STOPPING)] = "stopping",
    [MOVE_STAGE(FINISHING)] = "finishing", [MOVE_STAGE(COMMITTED)] = "committed",
    [MOVE_STAGE(CLEANING)] = "cleaning",   [MOVE_STAGE(COMPLETE)] = "complete",
    [MOVE_STAGE(ABORTING)] = "aborting",   [MOVE_STAGE(DISCARDING)] = "discarding",
    [MOVE_STAGE(ABORTED)] = "aborted",
};

const char *volume_move_stage_name(Swarm__V1__VolumeMove__Stage stage)
{
    return (size_t)stage < SW_ARRAY_LEN(stage_names) ? stage_names[stage] : "unknown";
}

static Swarm__V1__Cluster *edit_cluster(const struct view *v, struct txn *x)
{
    return txn_edit(x, view_object(v, view_cluster(v)->meta->key));
}

/* True if move number @i is the last attempt for its volumes in a drain that goes on, and has failed.
 * drain.c computes the time of the next attempt from it. */
static bool delays_drain(const struct view *v, const Swarm__V1__Cluster *c, size_t i)
{
    const Swarm__V1__VolumeMove *move = c->volume_moves[i];
    const struct view_node *source = view_node(v, move->source);

    if (!move->for_drain || move->stage != MOVE_STAGE(ABORTED) || move->target == 0 ||
        source == NULL || source->n->spec_base != move->drain_version)
        return false;
    while (++i < c->n_volume_moves) {
        const Swarm__V1__VolumeMove *later = c->volume_moves[i];

        if (later->for_drain && later->source == move->source && later->target != 0 &&
            moving_volume_among(later, move->volumes, move->n_volumes) != NULL)
            return false;
    }
    return true;
}

/* True if move number @i is the last refusal in a drain that goes on. The node's alert depends on it. */
static bool is_last_refusal(const struct view *v, const Swarm__V1__Cluster *c, size_t i)
{
    const Swarm__V1__VolumeMove *move = c->volume_moves[i];
    const struct view_node *source = view_node(v, move->source);

    if (move->target != 0 || source == NULL || source->n->spec_base != move->drain_version)
        return false;
    while (++i < c->n_volume_moves) {
        if (c->volume_moves[i]->source == move->source && c->volume_moves[i]->target == 0)
            return false;
    }
    return true;
}

static void drop_old(const struct view *v, Swarm__V1__Cluster *c)
{
    size_t ended = 0;  /* from the present record to the end of the list */
    size_t failed = 0; /* likewise, of those that delay a drain */
    size_t kept = 0;

    for (size_t i = 0; i < c->n_volume_moves; i++) {
        ended += !moving_volume_is_active(c->volume_moves[i]);
        failed += delays_drain(v, c, i);
    }
    for (size_t i = 0; i < c->n_volume_moves; i++) {
        Swarm__V1__VolumeMove *move = c->volume_moves[i];
        const bool is_active = moving_volume_is_active(move);
        const bool delays = delays_drain(v, c, i);

        if (is_active || ended <= VOLUME_MOVES_KEPT || is_last_refusal(v, c, i) ||
            (delays && (move->canceled || failed <= VOLUME_MOVES_FAILED_KEPT)))
            c->volume_moves[kept++] = move;
        else
            pb_free(move);
        ended -= !is_active;
        failed -= delays;
    }
    c->n_volume_moves = kept;
}

static void add_name(size_t *n, char ***names, const char *name)
{
    if (!volume_names_include(*names, *n, name))
        pb_add(n, names, sw_strdup(name));
}

static void fill(Swarm__V1__VolumeMove *move, const struct move_plan *p,
                 const struct view_node *target)
{
    pb_set_string(&move->source_hostname, node_hostname(p->source->n));
    move->source = p->source->o->key;
    move->source_machine = node_machine(p->source->n);
    move->pause_limit_ns = VOLUME_MOVE_PAUSE_NS + plan_stop_grace_ns(p);
    if (target != NULL) {
        move->target = target->o->key;
        move->target_machine = node_machine(target->n);
        pb_set_string(&move->target_hostname, node_hostname(target->n));
    }
    for (size_t i = 0; i < p->n_volumes; i++)
        add_name(&move->n_volumes, &move->volumes, p->volumes[i]);
    for (size_t i = 0; i < p->n_users && move->n_services < SERVICES_MAX; i++) {
        if (p->users[i]->service != NULL)
            add_name(&move->n_services, &move->services,
                     p->users[i]->service->s->spec->annotations->name);
    }
}

Swarm__V1__VolumeMove *record_add(const struct move_plan *p, const struct view_node *target,
                                  int64_t now_ns, struct txn *x)
{
    Swarm__V1__VolumeMove *move = pb_new(&swarm__v1__volume_move__descriptor);
    Swarm__V1__Cluster *c = edit_cluster(p->view, x);

    fill(move, p, target);
    move->id = (uint64_t)(now_ns / SW_NS_PER_MS);
    if (c->n_volume_moves > 0)
        move->id = SW_MAX(move->id, c->volume_moves[c->n_volume_moves - 1]->id + 1);
    move->started_ns = move->stage_ns = (uint64_t)now_ns;
    drop_old(p->view, c);
    pb_add(&c->n_volume_moves, &c->volume_moves, move);
    return move;
}

Swarm__V1__VolumeMove *record_set_stage(const struct view *v, const Swarm__V1__VolumeMove *move,
                                        Swarm__V1__VolumeMove__Stage stage, int64_t now_ns,
                                        struct txn *x)
{
    Swarm__V1__Cluster *c = edit_cluster(v, x);
    Swarm__V1__VolumeMove *copy = NULL;

    assert(next_stages[move->stage] & 1u << stage);
    for (size_t i = 0; copy == NULL && i < c->n_volume_moves; i++) {
        if (c->volume_moves[i]->id == move->id)
            copy = c->volume_moves[i];
    }
    assert(copy != NULL); /* drop_old() keeps active moves */
    copy->stage = stage;
    copy->stage_ns = (uint64_t)now_ns;
    if (stage == MOVE_STAGE(STOPPING))
        copy->stopped_ns = (uint64_t)now_ns;
    if (copy->stopped_ns != 0 && copy->resumed_ns == 0 && !moving_volume_holds_tasks(copy))
        copy->resumed_ns = (uint64_t)now_ns;
    return copy;
}

void record_renew_refusal(const struct view *v, const Swarm__V1__VolumeMove *move, const char *why,
                          uint64_t seen_update_ns, int64_t now_ns, struct txn *x)
{
    Swarm__V1__Cluster *c = edit_cluster(v, x);

    for (size_t i = 0; i < c->n_volume_moves; i++) {
        if (c->volume_moves[i]->id != move->id)
            continue;
        pb_set_string(&c->volume_moves[i]->error, why);
        c->volume_moves[i]->seen_update_ns = seen_update_ns;
        c->volume_moves[i]->stage_ns = (uint64_t)now_ns;
    }
}

Swarm__V1__VolumeMove *record_abort(const struct view *v, const Swarm__V1__VolumeMove *move,
                                    const char *why, int64_t now_ns, struct txn *x)
{
    Swarm__V1__VolumeMove *copy = record_set_stage(v, move, MOVE_STAGE(ABORTING), now_ns, x);

    pb_set_string(&copy->error, why);
    copy->committed_key = 0;
    return copy;
}
