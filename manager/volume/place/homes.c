/* SPDX-License-Identifier: Apache-2.0
 * homes.c - finds the home of each volume, and the copy that holds it. */
#include <string.h>

#include "manager/view/predicates.h"
#include "manager/volume/folder.h"
#include "manager/volume/node_mounts.h"
#include "manager/volume/place/handover.h"
#include "manager/volume/place/parts.h"
#include "manager/volume/policy.h"
#include "proto/pb.h"

/* True if a user may have put files into @copy by other means than a task or an import. */
static bool has_supplied_files(const struct placement *p, const struct volume_need *n,
                               const Swarm__V1__VolumeCopy *copy)
{
    const Swarm__V1__NodeVolume *reported =
        local_volume_on(view_node(p->view, copy->node), n->name);

    return reported != NULL && reported->content != MOUNT_CONTENT(EMPTY) &&
           place_is_allowed(p->q, copy->node) &&
           !place_has_task(p, copy->node, n->name, TASKS_UNFOLLOWED);
}

/* True if @node reports a folder of this service, which a restored record may not know. */
static bool has_reported_folders(const struct placement *p, uint64_t node)
{
    const Swarm__V1__NodeMount *m;

    for (size_t i = 0;
         (m = node_mount_or_former_at(view_node_msg(view_node(p->view, node)), i)) != NULL; i++) {
        if (strcmp(m->service, p->spec->annotations->name) == 0)
            return true;
    }
    return false;
}

/*
 * A volume without a home takes the only data that exists, so nothing is chosen. A replica that is spread knows its
 * own by the slot. Return: a copy that makes the task wait for a decision instead, or NULL.
 */
static const Swarm__V1__VolumeCopy *find_data(const struct placement *p, struct volume_need *n)
{
    enum { HOLDS, DECIDED, SUPPLIED, KINDS };
    const Swarm__V1__VolumeCopy *found[KINDS] = { NULL };
    size_t count[KINDS] = { 0 };
    size_t kind;

    for (size_t i = 0; n->record != NULL && i < n->record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = n->record->copies[i];
        const bool is_first = p->key == 1 || (n->flags & LOCAL_OF_SLOT);

        if (copy->n_users > 0 ||
            !(p->key == 0 || copy->slot == p->key || (is_first && copy->slot == 0)))
            continue;
        if (!copy->has_data && !has_supplied_files(p, n, copy))
            continue;
        if (folder_is_name(n->name) && !place_is_allowed(p->q, copy->node) &&
            !has_reported_folders(p, copy->node))
            continue;
        kind = volume_copy_holds(copy) ? HOLDS : copy->has_data ? DECIDED : SUPPLIED;
        found[kind] = copy;
        count[kind]++;
    }
    for (kind = HOLDS; kind < KINDS && count[kind] == 0;)
        kind++;
    if (kind == KINDS)
        return NULL;
    if (kind != DECIDED && count[kind] == 1) {
        n->home = found[kind];
        n->is_tied = true;
        return NULL;
    }
    /* Each machine may have been prepared with files of its own, for readers or for replicas that are spread. */
    if (kind == SUPPLIED && (p->key != 0 || !(n->flags & LOCAL_WRITABLE)))
        return NULL;
    return found[kind];
}

/* True if a replica that is spread should not stay in a home that it shares with others of its service. */
static bool is_to_spread(const struct placement *p, const Swarm__V1__VolumeCopy *bound)
{
    const Swarm__V1__VolumeUser *user =
        volume_users_find(bound->users, bound->n_users, p->slot.service);

    if (p->key == 0 || user->n_slots == 1)
        return false;
    /* The only room there is that of the replica whose data it is, even while that has no task. */
    if (volume_policy_replicas_per_node(p->spec) == 1 && bound->slot != p->key &&
        bound->slot <= mode_replicas(p->spec) && mode_is_replicated(p->spec) &&
        volume_users_have(bound->users, bound->n_users,
                          (struct volume_slot){ p->slot.service, bound->slot }))
        return true;
    return place_fit_of(p->q, bound->node).is_displaced ||
           (!bound->has_data && user->slots[0] != p->slot.number);
}

/* The last status of a task would tell whether it has written, but a node that is down sends none. */
static bool may_have_unlisted_data(const struct placement *p, const struct volume_need *n)
{
    const struct view_node *node = view_node(p->view, n->home->node);

    return node != NULL && volume_node_is_down(node) && n->home->used_ns != 0 &&
           !folder_is_name(n->name) && !local_volume_list_is_complete(node) &&
           local_volume_on(node, n->name) == NULL;
}

/* Readers that are spread run without a home until a writer has one, so one of them may be on its node already. */
static bool can_join(const void *arg, uint64_t node)
{
    const struct placement *p = arg;

    return place_is_allowed(p->q, node) && (p->key == 0 || !place_fit_of(p->q, node).is_displaced);
}

const Swarm__V1__VolumeCopy *place_find_home(const struct placement *p, struct volume_need *n)
{
    const struct volume_node_filter allowed = { can_join, p };
    const Swarm__V1__VolumeCopy *holder;
    const uint64_t *nodes;

    n->record = volume_batch_get(&p->records, n->name);
    if ((n->record == NULL || n->record->n_copies == 0) &&
        volume_holders_of(&p->tracker->holders, n->name, &nodes) > 0) {
        n->record = n->draft = pb_new(&swarm__v1__volume__descriptor);
        pb_set_string(&n->draft->name, n->name);
        n->draft->ties_nothing = (n->flags & LOCAL_NOT_DATA) != 0;
        volume_inventory_add(&p->records, &p->tracker->holders, n->draft);
    }
    p->answer->n_copies += n->record != NULL ? n->record->n_copies : 0;
    n->bound = volume_copy_of(n->record, p->slot);
    if (n->bound != NULL && is_to_spread(p, n->bound) &&
        volume_home_holder(n->record, n->bound) == NULL) {
        n->bound = NULL;
        return NULL;
    }
    n->home = volume_home_among(n->record, p->spec, p->slot.number, &allowed);
    if (folder_is_name(n->name))
        n->home = handover_home(p->view, p->q->task->service, n->record, p->key, n->home);
    if (n->record != NULL && n->record->ties_nothing &&
        (!(n->flags & LOCAL_WRITABLE) || (n->flags & LOCAL_NOT_DATA)))
        return NULL;
    if (n->home == NULL)
        return find_data(p, n);
    n->is_tied = n->home->has_data || may_have_unlisted_data(p, n);
    holder = n->bound != NULL ? volume_home_holder(n->record, n->bound) : NULL;
    return holder != NULL ? holder : volume_home_holder(n->record, n->home);
}
