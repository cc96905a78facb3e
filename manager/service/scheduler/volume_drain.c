/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/scheduler/volume_drain.h"

#include "manager/service/scheduler/constraint.h"
#include "manager/view/predicates.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/policy.h"
#include "manager/volume/project.h"
#include "manager/volume/replicated/tasks.h"

bool volume_drain_allows(const Swarm__V1__TaskSpec *spec, const Swarm__V1__Node *node)
{
    SW_CLEANUP(constraint_fini) struct constraint_set set = { NULL, 0 };
    const Swarm__V1__Placement *p = spec != NULL ? spec->placement : NULL;
    struct sw_err err;

    if (node == NULL)
        return false;
    return p == NULL || constraint_parse(p->constraints, p->n_constraints, &set, &err) < 0 ||
           constraint_match(&set, node);
}

bool volume_drain_applies(const struct view_node *node, const Swarm__V1__Node *next,
                          const struct view_service *s, const Swarm__V1__VolumeCopy *copy)
{
    const Swarm__V1__Node *n = next != NULL ? next : node->n;

    if (node_is_drained(n))
        return true;
    /* A service does not take a copy along that it has never used. */
    return !volume_drain_allows(s->s->spec->task, n) &&
           (copy == NULL || volume_users_find(copy->users, copy->n_users, s->o->name) != NULL);
}

/* Services that are to run together also leave together. */
static bool group_has_data(const struct volume_batch *b, const struct view_node *node,
                           const struct view_service *s)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs group = { 0 };

    volume_group_names(s->s->spec, &group);
    for (size_t i = 0; i < group.n; i++) {
        const Swarm__V1__VolumeCopy *home =
            volume_copy_on(volume_batch_get(b, group.v[i]), node->o->key);

        if (home != NULL && home->n_users > 0 && home->has_data)
            return true;
    }
    return false;
}

static bool wants_move(const struct volume_batch *b, const struct view_node *node,
                       const Swarm__V1__Node *next, const struct view_service *s, const char *name)
{
    const struct view *v = b->view;
    const Swarm__V1__Volume *record = volume_batch_get(b, name);
    const Swarm__V1__VolumeCopy *copy = volume_copy_on(record, node->o->key);

    if (copy == NULL || copy->n_users == 0 || !volume_drain_applies(node, next, s, copy) ||
        !volume_policy_drain_moves_copy(v, s->s->spec, record, copy))
        return false;
    /* A folder cannot be moved, so its tasks stay. A slot volume without data does not exist yet. */
    return copy->has_data || (copy->listed && !record->ties_nothing && group_has_data(b, node, s));
}

bool volume_drain_wants(const struct view *v, const struct view_node *node,
                        const Swarm__V1__Node *next, const struct view_service *s, const char *name)
{
    return wants_move(&(struct volume_batch){ .view = v }, node, next, s, name);
}

bool volume_drain_awaits(const struct volume_batch *b, const struct view_node *node,
                         const Swarm__V1__Node *next, const struct view_service *s,
                         const struct local_volumes *volumes)
{
    for (size_t i = 0; i < volumes->n; i++) {
        const Swarm__V1__Volume *record = volume_batch_get(b, volumes->names[i]);
        const Swarm__V1__VolumeCopy *copy = volume_copy_on(record, node->o->key);

        if (!volume_drain_applies(node, next, s, copy))
            continue;
        if (wants_move(b, node, next, s, volumes->names[i]))
            return true;
        for (size_t k = 0; copy != NULL && k < copy->n_users; k++) {
            const struct view_service *other = volume_user_service(b->view, record, copy->users[k]);

            if (other != NULL && other != s && wants_move(b, node, next, other, record->name))
                return true;
        }
    }
    return false;
}

bool volume_drain_keeps_task(const struct view *v, const struct view_task *t)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };

    if (node_is_drained(view_node_msg(t->node))) {
        const Swarm__V1__VolumeMove *move = moving_volume_of_task(v, t);

        if (replicated_task_is_at_primary(v, t) || (move != NULL && move->committed_key == 0))
            return true;
    }
    if (t->node == NULL || t->service == NULL ||
        !local_data_any(v, t->service->s, view_task_spec(t, NULL)))
        return false;
    local_data_of(v, t, &volumes);
    return volume_drain_awaits(&(struct volume_batch){ .view = v }, t->node, NULL, t->service,
                               &volumes);
}
