/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/moving_volume.h"

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "manager/view/predicates.h"

/* Longer than it takes to declare a node down, also across a change of leader. */
#define DETECTION_NS (60 * SW_NS_PER_S)

const Swarm__V1__VolumeMove *moving_volume_at(const struct view *v, size_t i)
{
    const Swarm__V1__Cluster *c = view_cluster(v);

    return c != NULL && i < c->n_volume_moves ? c->volume_moves[i] : NULL;
}

bool moving_volume_changed(const Swarm__V1__Cluster *before, const Swarm__V1__Cluster *after)
{
    size_t n = after != NULL ? after->n_volume_moves : 0;

    if (n != (before != NULL ? before->n_volume_moves : 0))
        return true;
    for (size_t i = 0; i < n; i++) {
        if (before->volume_moves[i]->id != after->volume_moves[i]->id ||
            before->volume_moves[i]->stage != after->volume_moves[i]->stage)
            return true;
    }
    return false;
}

bool moving_volume_is_active(const Swarm__V1__VolumeMove *move)
{
    return move->stage != MOVE_STAGE(COMPLETE) && (unsigned)move->stage < MOVE_STAGE(ABORTED);
}

bool moving_volume_stops_tasks(const Swarm__V1__VolumeMove *move)
{
    return move->stage == MOVE_STAGE(STOPPING) || move->stage == MOVE_STAGE(FINISHING) ||
           move->stage == MOVE_STAGE(COMMITTED);
}

bool moving_volume_holds_tasks(const Swarm__V1__VolumeMove *move)
{
    return moving_volume_stops_tasks(move) || move->stage == MOVE_STAGE(ABORTING);
}

bool moving_volume_lost_node(const Swarm__V1__VolumeMove *move, const struct view_node *node)
{
    return !moving_volume_is_active(move) && node != NULL && node_is_down(node->n) &&
           (int64_t)node->n->status->since_ns - (int64_t)move->stage_ns < DETECTION_NS;
}

const char *moving_volume_among(const Swarm__V1__VolumeMove *move, char *const *names, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (moving_volume_includes(move, names[i]))
            return names[i];
    }
    return NULL;
}

bool moving_volume_is_used_by(const struct view *v, const Swarm__V1__VolumeMove *move,
                              const struct view_task *t)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };

    local_volumes_of(v, t, &volumes);
    return moving_volume_among(move, volumes.names, volumes.n) != NULL ||
           moving_volume_among(move, volumes.disposable, volumes.n_disposable) != NULL;
}

const Swarm__V1__VolumeMove *moving_volume_of_task(const struct view *v, const struct view_task *t)
{
    const Swarm__V1__VolumeMove *move;

    for (size_t i = 0; (move = moving_volume_at(v, i)) != NULL; i++) {
        if (move->source == t->t->node && moving_volume_is_active(move) &&
            moving_volume_is_used_by(v, move, t))
            return move;
    }
    return NULL;
}

bool moving_volume_includes(const Swarm__V1__VolumeMove *move, const char *name)
{
    return volume_names_include(move->volumes, move->n_volumes, name);
}

const Swarm__V1__VolumeMove *moving_volume_find(const struct view *v, const char *name,
                                                uint64_t node)
{
    const Swarm__V1__VolumeMove *move;

    for (size_t i = 0; (move = moving_volume_at(v, i)) != NULL; i++) {
        if (moving_volume_is_active(move) &&
            (node == 0 || node == move->source || node == move->target) &&
            moving_volume_includes(move, name))
            return move;
    }
    return NULL;
}
