/* SPDX-License-Identifier: Apache-2.0
 * moves.c - a task waits while its volumes are moved, and for a node that a move needs. */
#include "manager/view/node/argument.h"
#include "manager/view/predicates.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/place/parts.h"
#include "manager/volume/policy.h"

/* Return: the node that is down and that @move waits for, or NULL. */
static const struct view_node *stalled_by(const struct view *v, const Swarm__V1__VolumeMove *move)
{
    const struct view_node *source = view_node(v, move->source);
    const struct view_node *target = view_node(v, move->target);
    const struct view_node *down = source != NULL && node_is_down(source->n) ? source : target;

    return moving_volume_is_active(move) && down != NULL && node_is_down(down->n) ? down : NULL;
}

/* True if @move has the volume of @n, or another one of a user of its home. */
static bool is_moved_with(const struct view *v, const Swarm__V1__VolumeMove *move,
                          const struct volume_need *n)
{
    for (size_t i = 0; n->home != NULL && i < n->home->n_users; i++) {
        const struct volume_slot slot = { n->home->users[i]->service, n->home->users[i]->slots[0] };

        for (size_t k = 0; k < move->n_volumes; k++) {
            if (volume_copy_of(volume_record(v, move->volumes[k]), slot) != NULL)
                return true;
        }
    }
    return moving_volume_includes(move, n->name);
}

void place_wait_for_stalled_move(struct volume_answer *a)
{
    const struct view *v = a->question.view;
    const Swarm__V1__VolumeMove *move;

    each_need(n, a)
    {
        for (size_t i = 0; (move = moving_volume_at(v, i)) != NULL; i++) {
            if (a->verdict == VOLUME_WAIT && a->wait.reason >= SW_REASON_VOLUME_HELD &&
                a->wait.reason <= SW_REASON_VOLUME_OCCUPIED && stalled_by(v, move) != NULL &&
                is_moved_with(v, move, n))
                a->wait = place_wait_of(SW_REASON_VOLUME_MOVE_FAILED, n,
                                        node_argument(v, stalled_by(v, move)), "is down");
        }
    }
}

/* A task that is tied to no node is held too, because it could be placed on the source. */
static void wait_for_move(const struct placement *p, const char *name, const struct volume_need *n)
{
    struct volume_answer *a = p->answer;
    const Swarm__V1__VolumeCopy *home = n != NULL && n->is_tied ? n->home : NULL;
    const uint64_t node = home == NULL ? 0 : home->node != 0 ? home->node : home->former_node;
    const bool may_leave =
        home != NULL && (n->left != NULL || (a->wait.need == n && a->verdict == VOLUME_WAIT &&
                                             a->wait.limit_ns != SW_LOST_VOLUME_WAIT &&
                                             a->wait.reason == SW_REASON_VOLUME_DOWN));
    const Swarm__V1__VolumeMove *move;

    for (size_t i = 0; a->move == NULL && (move = moving_volume_at(p->view, i)) != NULL; i++) {
        const bool is_involved = node == move->source || node == move->target;
        struct volume_wait w = { .reason = SW_REASON_VOLUME_MOVE_FAILED, .need = n };

        if (!moving_volume_includes(move, name) ||
            !(moving_volume_is_active(move) ||
              moving_volume_lost_node(move, view_node(p->view, node))) ||
            !(moving_volume_holds_tasks(move) ? is_involved || home == NULL || n->left != NULL
                                              : is_involved && may_leave))
            continue;
        if (n == NULL) {
            a->needs[a->volumes.n] = (struct volume_need){ .name = name };
            w.need = &a->needs[a->volumes.n];
        }
        if (moving_volume_stops_tasks(move))
            w.reason = SW_REASON_VOLUME_MOVING;
        w.hostname = home != NULL ? node_argument_of_copy(p->view, home) : move->source_hostname;
        w.why = n != NULL && n->left != NULL ? n->left : a->wait.why;
        (void)place_wait_for(a, VOLUME_WAIT, home != NULL ? home->node : 0, w);
        a->may_release = false;
        a->move = move;
    }
}

void place_wait_for_moves(const struct placement *p)
{
    const struct view_node *silent = view_node(p->view, p->tracker->unreported.node);
    struct volume_answer *a = p->answer;

    /* No move can start while a node has not reported, but a limited wait no longer names that node. */
    if (a->verdict == VOLUME_WAIT && a->wait.reason == SW_REASON_VOLUME_SPLIT &&
        silent != nullptr && node_is_down(silent->n))
        a->wait = place_wait_of(SW_REASON_VOLUME_MOVE_FAILED, a->wait.need,
                                node_argument(p->view, silent), "is down");
    each_need(n, a) wait_for_move(p, n->name, n);
    place_wait_for_stalled_move(a);
    for (size_t i = 0; i < a->volumes.n_disposable; i++)
        wait_for_move(p, a->volumes.disposable[i], nullptr);
}
