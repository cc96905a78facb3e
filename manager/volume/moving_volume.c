/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/moving_volume.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/level.h"
#include "common/base/time.h"
#include "manager/view/status.h"
#include "manager/volume/policy.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/tasks.h"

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
    const Swarm__V1__NodeStatus *status = node != NULL ? node->n->status : NULL;

    return !moving_volume_is_active(move) && status != NULL &&
           status->state == SWARM__V1__NODE_STATE__NODE_DOWN &&
           (int64_t)status->since_ns - (int64_t)move->stage_ns < DETECTION_NS;
}

static bool lists(char *const *names, size_t n, const char *name)
{
    for (size_t i = 0; i < n; i++) {
        if (strcmp(names[i], name) == 0)
            return true;
    }
    return false;
}

const char *moving_volume_among(const Swarm__V1__VolumeMove *move, char *const *names, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (lists(move->volumes, move->n_volumes, names[i]))
            return names[i];
    }
    return NULL;
}

bool moving_volume_is_used_by(const Swarm__V1__VolumeMove *move, const struct view_task *t)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };

    local_volumes_of(t, &volumes);
    return moving_volume_among(move, volumes.names, volumes.n) != NULL ||
           moving_volume_among(move, volumes.disposable, volumes.n_disposable) != NULL;
}

const Swarm__V1__VolumeMove *moving_volume_of_task(const struct view *v, const struct view_task *t)
{
    const Swarm__V1__VolumeMove *move;

    for (size_t i = 0; (move = moving_volume_at(v, i)) != NULL; i++) {
        if (move->source == t->t->node && moving_volume_is_active(move) &&
            moving_volume_is_used_by(move, t))
            return move;
    }
    return NULL;
}

bool moving_volume_includes(const Swarm__V1__VolumeMove *move, const char *name)
{
    return lists(move->volumes, move->n_volumes, name);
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

/* ---- drains ---------------------------------------------------------------------------------- */

bool moving_volume_is_drained(const struct view_node *node)
{
    return node != NULL && node->n->spec != NULL &&
           node->n->spec->availability == SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN;
}

bool moving_volume_wants_drain(const struct view *v, const struct view_task *t)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };

    if (t->service == NULL || !volume_policy_drain_moves(v, t->service->s->spec))
        return false;
    if (status_wanted(t->t) && !status_ended(t->t))
        return true;
    local_volumes_of(t, &volumes);
    for (size_t i = 0; i < volumes.n; i++) {
        const Swarm__V1__VolumeCopy *copy =
            volume_copy_of(volume_record(v, volumes.names[i]),
                           (struct volume_slot){ t->service->o->name, t->t->slot });

        if (copy != NULL && copy->node == t->t->node)
            return true;
    }
    return false;
}

/* A volume that is a mount on the node, such as NFS, is not moved. */
static bool shares_data(const struct view_task *t, const struct local_volumes *volumes)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes own = { 0 };

    local_volumes_of(t, &own);
    for (size_t i = 0; i < own.n; i++) {
        const Swarm__V1__NodeVolume *there;

        if (!lists(volumes->names, volumes->n, own.names[i]))
            continue;
        there = local_volume_on(t->node, own.names[i]);
        if (there == NULL || !there->mounted)
            return true;
    }
    return false;
}

bool moving_volume_awaits_drain(const struct view *v, const struct view_node *node,
                                const struct local_volumes *volumes)
{
    const Swarm__V1__Cluster *c = view_cluster(v);

    /* The first use of the label raises the level. */
    if (volumes->n == 0 || !moving_volume_is_drained(node) || c == NULL ||
        c->feature_level < SW_LEVEL_OPERATIONS)
        return false;
    sw_list_each(l, &node->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_node);

        if (moving_volume_wants_drain(v, t) && shares_data(t, volumes))
            return true;
    }
    return false;
}

bool moving_volume_keeps_task(const struct view *v, const struct view_task *t)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };
    const Swarm__V1__VolumeMove *move;

    if (moving_volume_is_drained(t->node) && replicated_task_is_at_primary(v, t))
        return true;
    if (!moving_volume_is_drained(t->node) || !local_volume_any(view_task_spec(t, NULL)))
        return false;
    move = moving_volume_of_task(v, t);
    if (move != NULL && move->committed_key == 0)
        return true;
    local_volumes_of(t, &volumes);
    return moving_volume_awaits_drain(v, t->node, &volumes);
}
