/* SPDX-License-Identifier: Apache-2.0
 * new_home.c - on which nodes the volumes of a task may get new homes. */
#include <assert.h>
#include <string.h>

#include "manager/view/predicates.h"
#include "manager/volume/folder.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/place/parts.h"
#include "manager/volume/policy.h"

/* True if @copy was_own() for another replica of @t, which has no home yet and is about to return there. */
static bool awaits_owner(const struct view_task *t, const Swarm__V1__Volume *record,
                         const Swarm__V1__VolumeCopy *copy)
{
    const Swarm__V1__ServiceSpec *spec = t->service->s->spec;
    const uint64_t owner = copy->identity != NULL ? copy->identity->slot : 0;

    return copy->n_users == 0 && copy->token == 0 && owner != 0 && owner != t->t->slot &&
           volume_slot_key(spec, owner) == owner && mode_is_replicated(spec) &&
           owner <= mode_replicas(spec) &&
           volume_copy_of(record, (struct volume_slot){ t->service->o->name, owner }) == NULL;
}

/* True if the task would find data on @node that is not its own. Whoever limits the wait accepts that, as in Docker. */
static bool is_occupied(const struct volume_answer *a, const struct volume_need *n, uint64_t node)
{
    const Swarm__V1__VolumeCopy *there = volume_copy_on(n->record, node);
    const Swarm__V1__ServiceSpec *spec = a->question.task->service->s->spec;
    bool is_limited;

    if (there == NULL)
        return false;
    /* The source of a move is about to delete its copy, even an empty one. */
    if (there->outdated && moving_volume_find(a->question.view, n->name, node) != NULL)
        return true;
    if (there == n->home || (!there->has_data && !awaits_owner(a->question.task, n->record, there)))
        return false;
    is_limited =
        volume_policy_wait_ns(a->question.view, spec, n->record, n->home) != SW_LOST_VOLUME_WAIT;
    if (there->n_users == 0)
        return !is_limited;
    /* With a limited wait, replicas that were scaled away keep no room. */
    return there != n->bound &&
           volume_policy_home_is_full(spec, there, is_limited ? mode_replicas(spec) : UINT64_MAX);
}

static bool users_can_follow(const struct volume_answer *a, const struct volume_need *n,
                             uint64_t node)
{
    const struct volume_question *q = &a->question;

    for (size_t i = 0; n->home != NULL && n->home->node != node && i < n->home->n_users; i++) {
        const struct view_service *s = volume_user_service(q->view, n->record, n->home->users[i]);

        if (s != NULL && s != q->task->service &&
            !q->allows(s->s->spec->task, view_node_msg(view_node(q->view, node))))
            return false;
    }
    return true;
}

/* Return: a volume that stands for the folder of @n, but would be a new one on @node, or have other files; or NULL. */
static const char *lacked_volume(const struct volume_answer *a, const struct volume_need *n,
                                 uint64_t node)
{
    const struct sw_strs *bound = &a->volumes.bound;

    for (size_t i = 0; a->needs_bound && i < bound->n; i += 2) {
        const Swarm__V1__NodeVolume *there =
            local_volume_on(view_node(a->question.view, node), bound->v[i]);
        char name[FOLDER_NAME_BYTES];

        if (strcmp(bound->v[i + 1], n->name) == 0 &&
            (there == NULL || !there->mounted ||
             (n->is_tied && n->left == NULL && there->folder[0] != '\0' &&
              strcmp(folder_name(there->folder, name), n->name) != 0)))
            return bound->v[i];
    }
    return NULL;
}

void place_require_bound_volumes(const struct placement *p)
{
    struct volume_answer *a = p->answer;

    a->needs_bound = a->volumes.bound.n > 0;
    a->is_independent &= !a->needs_bound;
    if (!a->needs_bound ||
        volume_policy_wait_ns(p->view, p->spec, NULL, NULL) == SW_LOST_VOLUME_WAIT)
        return;
    sw_list_each(l, view_list(p->view, VIEW_NODE))
    {
        const struct view_node *node = view_as_node(sw_list_entry(l, struct view_object, link));

        if (!volume_node_is_down(node) && !node_is_drained(node->n) &&
            place_is_allowed(p->q, node->o->key) && volume_answer_allows(a, node->o->key))
            return;
    }
    a->needs_bound = false;
}

bool volume_answer_allows(const struct volume_answer *a, uint64_t node)
{
    each_need(n, a)
    {
        if (lacked_volume(a, n, node) != NULL || is_occupied(a, n, node) ||
            !users_can_follow(a, n, node))
            return false;
    }
    return true;
}

void volume_answer_refuse(struct volume_answer *a, uint64_t node)
{
    const struct view *v = a->question.view;

    each_need(n, a)
    {
        struct volume_wait w =
            place_wait_of(SW_REASON_VOLUME_OCCUPIED, n, view_node_name(view_node(v, node)), NULL);

        w.lacks = lacked_volume(a, n, node);
        if (w.lacks != NULL) {
            w.reason = SW_REASON_VOLUME_NODE_REFUSES;
        } else if (!is_occupied(a, n, node)) {
            if (users_can_follow(a, n, node))
                continue;
            w.reason = SW_REASON_VOLUME_NODE_REFUSES;
            w.hostname = n->home->hostname;
            w.why = "has to be left, but the services that use it have no other node in common";
        }
        a->may_release = false;
        (void)place_wait_for(a, VOLUME_WAIT, node, w);
        place_wait_for_stalled_move(a);
        return;
    }
    assert(false);
}
