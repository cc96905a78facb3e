/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/inventory.h"

#include <string.h>

#include "common/rules/service/project_volume.h"
#include "manager/view/predicates.h"
#include "manager/volume/edit.h"
#include "manager/volume/folder.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/policy.h"
#include "manager/volume/project.h"
#include "manager/volume/recognize.h"
#include "manager/volume/usage.h"
#include "manager/volume/writers.h"
#include "proto/pb.h"

#define MISSING_KEPT_NS   (86400 * SW_NS_PER_S)
#define UNUSED_COPIES_MAX 1024
#define REMOVED_USERS_MAX 16 /* of one copy; such a service may be created again */

static void add_reported(const struct volume_batch *b, const struct volume_holders *h,
                         Swarm__V1__Volume *record)
{
    SW_CLEANUP(sw_map_fini) struct sw_map known = { 0 };
    const uint64_t *nodes;
    size_t n = volume_holders_of(h, record->name, &nodes);
    size_t unused = 0;

    for (size_t i = 0; i < record->n_copies; i++) {
        sw_map_set(&known, record->copies[i]->node, record);
        unused += record->copies[i]->n_users == 0;
    }
    for (size_t i = 0; i < n && unused < UNUSED_COPIES_MAX; i++) {
        if (sw_map_get(&known, nodes[i]) == NULL) {
            (void)volume_edit_add_copy(record, view_node(b->view, nodes[i]), b->now_ns);
            unused++;
        }
    }
}

Swarm__V1__Volume *volume_inventory_open(struct volume_batch *b, const struct volume_holders *h,
                                         const char *name)
{
    Swarm__V1__Volume *record = volume_batch_edit(b, name);

    if (record->n_copies == 0)
        add_reported(b, h, record);
    return record;
}

/* ---- losing copies --------------------------------------------------------------------------- */

static void lose(const struct volume_batch *b, Swarm__V1__VolumeCopy *copy,
                 Swarm__V1__VolumeCopy__Loss loss)
{
    /* The new since_ns no longer shows that the entry is from a backup, which may lack a writer. */
    copy->unwritten = volume_copy_was_only_read(b->view, copy);
    copy->loss = loss;
    copy->former_node = copy->node;
    copy->node = 0;
    copy->since_ns = (uint64_t)b->now_ns;
}

static bool lists_as_removed(const struct view_node *node, uint64_t entry)
{
    const Swarm__V1__NodeDescription *d = node->n->description;

    for (size_t i = 0; d != NULL && i < d->n_removed_volumes; i++) {
        if (d->removed_volumes[i] == entry)
            return true;
    }
    return false;
}

static bool was_deleted_unwritten(const struct view_node *node, const Swarm__V1__VolumeCopy *copy)
{
    return copy->identity != NULL &&
           lists_as_removed(node, SW_REMOVED_UNWRITTEN(copy->identity->id));
}

static Swarm__V1__VolumeCopy__Loss loss_on(const struct view_node *node,
                                           const Swarm__V1__VolumeCopy *copy)
{
    return lists_as_removed(node, volume_copy_id(copy)) || was_deleted_unwritten(node, copy)
               ? VOLUME_LOSS(REMOVED_BY_USER)
               : VOLUME_LOSS(MISSING);
}

/* Just after a restore, a user may choose a node that has not yet reported that its copy was replaced.
 * The choice then holds for the copy that is there. */
static bool was_chosen_before_report(const struct view *v, const Swarm__V1__VolumeCopy *copy,
                                     const Swarm__V1__VolumeIdentity *reported)
{
    uint64_t restored_ns = view_cluster(v)->restored_ns;

    return restored_ns != 0 && copy->used_ns <= restored_ns && copy->stamp != NULL &&
           copy->stamp->epoch >= restored_ns / SW_NS_PER_MS && reported->stamp != NULL &&
           reported->stamp->epoch < copy->stamp->epoch;
}

/* A node deletes a project volume that has no data and is not in use. The leader may have missed the report
 * that it was empty. */
static void note_absence(const struct volume_batch *b, Swarm__V1__Volume *record,
                         Swarm__V1__VolumeCopy *copy)
{
    const struct view_node *node = view_node(b->view, copy->node);

    copy->no_data |= was_deleted_unwritten(node, copy);
    if (!copy->no_data || !volume_project_is_recreated(b->view, record, copy)) {
        lose(b, copy, loss_on(node, copy));
        return;
    }
    /* The slots stay bound, and the entry now stands for the new volume. */
    pb_free(sw_steal(copy->identity));
    copy->listed = false;
    while (copy->n_departed > 0)
        volume_edit_remove_user(copy->departed, &copy->n_departed, 0);
    volume_project_update(b->view, record, copy);
}

/* True if a node's list may not show what @move has done to @copy. Otherwise the list is recorded, because tasks
 * write to the copy while a move waits for its other node. */
static bool lags_behind(const Swarm__V1__VolumeMove *move, const Swarm__V1__VolumeCopy *copy,
                        const Swarm__V1__NodeVolume *reported)
{
    if (moving_volume_holds_tasks(move) || reported == NULL || reported->identity == NULL)
        return true;
    if (copy->identity == NULL)
        return move->committed_key != 0;
    return reported->identity->id != copy->identity->id ||
           reported->identity->move != copy->identity->move;
}

static void compare_with_node(const struct volume_batch *b, Swarm__V1__Volume *record,
                              Swarm__V1__VolumeCopy *copy, bool of_project)
{
    const struct view_node *node = view_node(b->view, copy->node);
    const Swarm__V1__NodeVolume *reported = local_volume_on(node, record->name);
    const Swarm__V1__VolumeMove *move = moving_volume_find(b->view, record->name, copy->node);

    if (node == NULL) {
        copy->has_data |=
            copy->n_users + copy->n_departed > 0; /* a start may not have been reported */
        lose(b, copy, VOLUME_LOSS(NODE_REMOVED));
        return;
    }
    if (strcmp(copy->hostname, view_node_name(node)) != 0)
        pb_set_string(&copy->hostname, view_node_name(node));
    if (folder_is_name(record->name))
        folder_update_content(b->view, record, copy);
    else if (of_project || copy->no_data)
        volume_project_update(b->view, record, copy);
    /* When a node goes down or returns, only the volumes that it lists are compared. */
    copy->down_ns = reported != NULL && volume_node_is_down(node) ? node->n->status->since_ns : 0;
    /* Its tasks go when the node is removed. Just after a restore, they are those of the backup. */
    if (volume_node_is_down(node) &&
        node->n->status->since_ns > view_cluster(b->view)->restored_ns + VOLUME_RESTORE_SETTLED_NS)
        copy->used_ns = (uint64_t)volume_copy_last_used_ns(b->view, record, copy, b->now_ns);
    if (move != NULL && lags_behind(move, copy, reported))
        return;
    if (reported == NULL) {
        if ((copy->listed && local_volume_list_is_complete(node)) ||
            loss_on(node, copy) == VOLUME_LOSS(REMOVED_BY_USER))
            note_absence(b, record, copy);
    } else if (reported->identity != NULL && copy->identity != NULL &&
               reported->identity->id != copy->identity->id &&
               !was_chosen_before_report(b->view, copy, reported->identity)) {
        note_absence(b, record, copy);
    } else {
        volume_edit_learn(record, copy, reported, b->now_ns);
    }
}

/* ---- forgetting ------------------------------------------------------------------------------ */

/* Drops the oldest entries of removed services. Return: true if the service of any entry exists. */
static bool prune_users(const struct view *v, Swarm__V1__VolumeUser **users, size_t *n)
{
    size_t removed = 0;
    bool any = false;

    for (size_t i = *n; i-- > 0;) {
        if (view_by_name(v, VIEW_SERVICE, users[i]->service) != NULL)
            any = true;
        else if (++removed > REMOVED_USERS_MAX)
            volume_edit_remove_user(users, n, i);
    }
    return any;
}

/* A service that was created after the last use never had the data. This is the case when the report of
 * "volume rm" arrives after the next "stack deploy". */
static bool is_awaited(const struct view *v, const Swarm__V1__Volume *record,
                       const Swarm__V1__VolumeCopy *copy)
{
    for (size_t i = 0; i < copy->n_users; i++) {
        const struct view_service *s = volume_user_service(v, record, copy->users[i]);

        if (s != NULL && s->s->meta->created_ns <= copy->used_ns &&
            volume_policy_wait_ns(v, s->s->spec, NULL, NULL) == SW_LOST_VOLUME_WAIT)
            return true;
    }
    return false;
}

/* Drops the users that no longer matter. Return: false if the whole entry does not. */
static bool tidy(const struct view *v, int64_t now_ns, const Swarm__V1__Volume *record,
                 Swarm__V1__VolumeCopy *copy)
{
    const struct view_node *node = view_node(v, copy->node);
    const Swarm__V1__NodeVolume *reported = local_volume_on(node, record->name);
    bool has_service = prune_users(v, copy->users, &copy->n_users);
    bool was_left = prune_users(v, copy->departed, &copy->n_departed);

    if (node == NULL && copy->no_data && !folder_is_name(record->name))
        return false;
    if (copy->loss == VOLUME_LOSS(REMOVED_BY_USER))
        return is_awaited(v, record, copy);
    /* Users may try "stack rm" and "stack deploy" when a task waits for a missing volume. */
    if (copy->loss == VOLUME_LOSS(MISSING) && copy->n_users > 0 &&
        now_ns < (int64_t)copy->since_ns + MISSING_KEPT_NS)
        return copy->has_data;
    if (node == NULL) /* a move that is undone needs the entry of its source */
        return copy->has_data && (has_service || was_left ||
                                  moving_volume_find(v, record->name, copy->former_node) != NULL);
    if ((reported != NULL && reported->mounted) || folder_is_exempt(node, record->name))
        return false;
    if (moving_volume_find(v, record->name, copy->node) != NULL)
        return true;
    if (!copy->has_data && copy->n_users > 0) {
        if (volume_node_is_down(node) || local_volume_is_in_use(node, record->name))
            return true;
        while (copy->n_users > 0) /* their tasks have ended without running */
            volume_edit_remove_user(copy->users, &copy->n_users, 0);
    }
    if (reported != NULL || (copy->has_data && folder_is_name(record->name) &&
                             (!copy->no_data || now_ns < (int64_t)copy->used_ns + MISSING_KEPT_NS)))
        return true;
    if (copy->has_data &&
        (has_service || (was_left && !copy->listed) || !local_volume_list_is_complete(node)))
        return true;
    return local_volume_is_in_use(node, record->name);
}

/* A record that says no more than the nodes' own lists is not kept. */
static bool is_informative(const Swarm__V1__Volume *record)
{
    for (size_t i = 0; i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];

        if (copy->n_users > 0 || copy->n_departed > 0 || copy->outdated || copy->has_data ||
            !copy->listed || copy->successor != 0)
            return true;
    }
    return false;
}

void volume_inventory_update(struct volume_batch *b, const struct volume_holders *h,
                             const char *name)
{
    const Swarm__V1__VolumeMove *move = moving_volume_find(b->view, name, 0);
    Swarm__V1__Volume *record;
    bool of_project;

    if (move == NULL && volume_batch_get(b, name) == NULL)
        return;
    record = volume_batch_edit(b, name);
    of_project = volume_record_is_of_project(b->view, record);
    /* A rejoin gives a new epoch to a copy that a writer may have left in this step. */
    volume_usage_rebind_followers(b->view, record, b->now_ns);
    if (move != NULL && view_node(b->view, move->source) != NULL)
        (void)volume_edit_add_copy(record, view_node(b->view, move->source), b->now_ns);
    for (size_t i = 0; i < record->n_copies; i++) {
        if (record->copies[i]->node != 0)
            compare_with_node(b, record, record->copies[i], of_project);
    }
    add_reported(b, h, record);
    volume_recognize(b->view, record, b->now_ns);
    volume_writers_reconcile(b->view, record, b->now_ns);
    volume_usage_rebind_followers(b->view, record, b->now_ns);
    for (size_t i = record->n_copies; i-- > 0;) {
        if (!tidy(b->view, b->now_ns, record, record->copies[i]))
            volume_edit_remove_copy(record, i);
    }
    if (move != NULL || is_informative(record))
        return;
    while (record->n_copies > 0)
        volume_edit_remove_copy(record, record->n_copies - 1);
}
