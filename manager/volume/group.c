/* SPDX-License-Identifier: Apache-2.0
 * group.c - choose a copy for a task that no data of its own ties to a node.
 *
 * The label swarm.volume-group names volumes. The task goes to a current copy of one of them, to one
 * with data if possible. Without the label, only its own unwritten project volumes count. The client
 * computes the groups, because the service that connects two others may be created last. */
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/placement.h"
#include "manager/volume/project.h"

static const Swarm__V1__ServiceSpec *spec_of(const struct volume_group_search *s)
{
    return s->q->task->service->s->spec;
}

static bool is_shared(const struct volume_group_search *s, const struct volume_need *n)
{
    return volume_copy_has_replicas(s->q->view, n->record, n->copy, s->q->task->service->o->name);
}

/* Return: how strongly the current copy n->copy attracts a task that has no data of its own; 0: not at all. */
static unsigned rank_of(const struct volume_group_search *s, const struct volume_need *n)
{
    const struct view_task *old = view_task(s->q->view, s->q->task->t->replaces);
    const struct view_node *node = view_node(s->q->view, n->node);
    const bool has_data = !n->copy->no_data;
    struct volume_fit fit;
    bool shared;

    if (!volume_group_exists(spec_of(s)) &&
        !(n->is_bound || (s->q->task->t->slot <= 1 && is_shared(s, n))))
        return 0;
    fit = volume_question_fit(s->q, n->node);
    shared = is_shared(s, n);
    if (fit.displaced != NULL || (fit.excluded != NULL && !(has_data && n->is_bound)))
        return 0;
    if (!has_data && (volume_node_is_down(node) || node_is_drained(node->n)))
        return 0;
    if (!has_data && !shared &&
        (fit.refusal != NULL || (old != NULL && old->t->node == n->node &&
                                 status_state(old->t) == SWARM__V1__TASK_STATE__TASK_REJECTED)))
        return 0;
    /* A drain may be undone when only a part of the group has left. */
    return 1u + 8u * has_data + 4u * local_volume_is_in_use(node, n->name) + 2u * shared +
           n->is_bound;
}

/* An imported volume has no record until its own service starts, which may be the last of the group.
 * Return: true if one of s->names is such a volume; @out receives it. */
static bool find_imported(const struct volume_group_search *s, struct volume_need *out)
{
    for (size_t i = 0; volume_group_exists(spec_of(s)) && i < s->names->n; i++) {
        const Swarm__V1__NodeVolume *reported;
        const struct view_node *node;
        const uint64_t *holders;
        struct volume_fit fit;

        if (volume_batch_get(s->records, s->names->v[i]) != NULL ||
            volume_holders_of(s->holders, s->names->v[i], &holders) != 1)
            continue;
        node = view_node(s->q->view, holders[0]);
        reported = local_volume_on(node, s->names->v[i]);
        fit = volume_question_fit(s->q, holders[0]);
        if (reported == NULL || reported->content == SWARM__V1__MOUNT_CONTENT__MOUNT_EMPTY ||
            !volume_copy_is_valuable(NULL, node, reported->name) || fit.excluded != NULL ||
            fit.displaced != NULL)
            continue;
        *out = (struct volume_need){ .name = reported->name, .node = holders[0] };
        return true;
    }
    return false;
}

bool volume_group_choose(const struct volume_group_search *s, struct volume_need *best)
{
    const bool has_group = volume_group_exists(spec_of(s));
    unsigned best_rank = 0;

    for (size_t i = 0; i < s->names->n; i++) {
        const Swarm__V1__Volume *record = volume_batch_get(s->records, s->names->v[i]);

        for (size_t k = 0; record != NULL && k < record->n_copies; k++) {
            const Swarm__V1__VolumeCopy *copy = record->copies[k];
            struct volume_need n = { .name = record->name,
                                     .record = record,
                                     .copy = copy,
                                     .node = copy->node,
                                     .is_bound = copy->node == s->former };
            unsigned rank;

            if (copy->n_users == 0 || !(has_group || copy->no_data))
                continue;
            rank = rank_of(s, &n);
            if (rank > best_rank) {
                best_rank = rank;
                *best = n;
            }
        }
    }
    return best_rank > 0 || find_imported(s, best);
}
