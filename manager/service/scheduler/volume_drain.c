/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/scheduler/volume_drain.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/service/scheduler/constraint.h"
#include "manager/view/spec_history.h"
#include "manager/view/status.h"
#include "manager/volume/folder.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/policy.h"
#include "manager/volume/replicated/tasks.h"
#include "proto/pb.h"

static size_t count_constraints(const Swarm__V1__TaskSpec *spec)
{
    return spec != NULL && spec->placement != NULL ? spec->placement->n_constraints : 0;
}

bool volume_drain_allows(const Swarm__V1__TaskSpec *spec, const Swarm__V1__Node *node)
{
    SW_CLEANUP(constraint_fini) struct constraint_set set = { NULL, 0 };
    struct sw_err err;

    return count_constraints(spec) == 0 ||
           constraint_parse(spec->placement->constraints, count_constraints(spec), &set, &err) <
               0 ||
           constraint_match(&set, node);
}

static bool same_constraints(const Swarm__V1__TaskSpec *a, const Swarm__V1__TaskSpec *b)
{
    if (count_constraints(a) != count_constraints(b))
        return false;
    for (size_t i = 0; i < count_constraints(a); i++) {
        if (strcmp(a->placement->constraints[i], b->placement->constraints[i]) != 0)
            return false;
    }
    return true;
}

/* Return: since when @s has had its present constraints. */
static uint64_t constrained_since_ns(const Swarm__V1__Service *s)
{
    for (size_t i = s->n_spec_history; i > 1; i--) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *earlier = spec_history_spec(s, i - 2);
        const Swarm__V1__SpecChange *change = s->spec_history[i - 1]->change;

        if (earlier != NULL && change != NULL && !same_constraints(earlier->task, s->spec->task))
            return change->time_ns;
    }
    return s->meta->created_ns;
}

static uint64_t ended_ns(const struct view_task *t)
{
    return status_ended(t->t) ? t->t->status->applied_ns : UINT64_MAX;
}

/* True if the node of @t does not meet the task's own constraints, as it once did. */
static bool shows_change(const struct view_task *t)
{
    return !volume_drain_allows(view_task_spec(t, NULL), t->node->n);
}

void volume_drain_adopt_placement(const struct view_service *s, Swarm__V1__ServiceSpecVersion *edit)
{
    const Swarm__V1__TaskSpec *spec = s->s->spec->task;

    pb_free(edit->task->placement);
    edit->task->placement = pb_clone(spec->placement);
}

/* The constraints of @s exclude @node. Return: true if that is because the node has changed. An ended
 * task counts only if it was the last there, because a later one may have had other constraints. */
static bool has_changed(const struct view *v, const struct view_node *node,
                        const struct view_service *s, const Swarm__V1__VolumeCopy *copy)
{
    const struct view_task *last = NULL;

    sw_list_each(l, &node->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_node);

        if (t->service != s)
            continue;
        if (!status_ended(t->t) && shows_change(t))
            return true;
        if (last == NULL || ended_ns(t) >= ended_ns(last))
            last = t;
    }
    if (last != NULL)
        return shows_change(last);
    /* It is scaled to zero. A restore may have brought back constraints from before the last use. */
    return copy != NULL && volume_users_find(copy->users, copy->n_users, s->o->name) != NULL &&
           copy->used_ns > view_cluster(v)->restored_ns &&
           copy->used_ns > constrained_since_ns(s->s);
}

bool volume_drain_has_changed(const struct view *v, const struct view_node *node,
                              const struct view_service *s, const struct local_volumes *volumes)
{
    for (size_t i = 0; i < volumes->n; i++) {
        if (has_changed(v, node, s,
                        volume_copy_on(volume_record(v, volumes->names[i]), node->o->key)))
            return true;
    }
    return false;
}

bool volume_drain_applies(const struct view *v, const struct view_node *node,
                          const Swarm__V1__Node *next, const struct view_service *s,
                          const Swarm__V1__VolumeCopy *copy)
{
    const Swarm__V1__Node *n = next != NULL ? next : node->n;
    const Swarm__V1__TaskSpec *spec = s->s->spec->task;

    if (n->spec != NULL &&
        n->spec->availability == SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN)
        return true;
    if (volume_drain_allows(spec, n))
        return false;
    return (next != NULL && volume_drain_allows(spec, node->n)) || has_changed(v, node, s, copy);
}

bool volume_drain_wants(const struct view *v, const struct view_node *node,
                        const Swarm__V1__Node *next, const struct view_service *s, const char *name)
{
    const Swarm__V1__Volume *record = volume_record(v, name);
    const Swarm__V1__VolumeCopy *copy = volume_copy_on(record, node->o->key);
    const Swarm__V1__NodeVolume *there;

    if (!volume_policy_drain_moves_copy(v, s->s->spec, record, copy) ||
        !volume_drain_applies(v, node, next, s, copy))
        return false;
    /* A folder cannot be moved, so its tasks stay. So do those of a service that has been renamed. */
    if (folder_is_name(name))
        return copy != NULL && (volume_users_find(copy->users, copy->n_users, s->o->name) != NULL ||
                                (s->s->n_renamed_from > 0 && copy->has_data));
    there = local_volume_on(node, name);
    return there == NULL || !there->mounted; /* NFS and the like are not moved */
}

bool volume_drain_awaits(const struct view *v, const struct view_node *node,
                         const Swarm__V1__Node *next, const struct view_service *s,
                         const struct local_volumes *volumes)
{
    for (size_t i = 0; i < volumes->n; i++) {
        const Swarm__V1__Volume *record = volume_record(v, volumes->names[i]);
        const Swarm__V1__VolumeCopy *copy = volume_copy_on(record, node->o->key);

        if (!volume_drain_applies(v, node, next, s, copy))
            continue;
        if (volume_drain_wants(v, node, next, s, volumes->names[i]))
            return true;
        for (size_t k = 0; copy != NULL && k < copy->n_users; k++) {
            const struct view_service *other = volume_user_service(v, record, copy->users[k]);

            if (other != NULL && other != s &&
                volume_drain_wants(v, node, next, other, record->name))
                return true;
        }
    }
    return false;
}

bool volume_drain_keeps_task(const struct view *v, const struct view_task *t)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };

    if (moving_volume_is_drained(t->node)) {
        const Swarm__V1__VolumeMove *move = moving_volume_of_task(v, t);

        if (replicated_task_is_at_primary(v, t) || (move != NULL && move->committed_key == 0))
            return true;
    }
    if (t->node == NULL || t->service == NULL ||
        !local_data_any(t->service->s, view_task_spec(t, NULL)))
        return false;
    local_data_of(t, &volumes);
    return volume_drain_awaits(v, t->node, NULL, t->service, &volumes);
}
