/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/inventory.h"

#include <assert.h>
#include <string.h>

#include "common/base/time.h"
#include "common/rules/service/project_volume.h"
#include "common/rules/service/volume_name.h"
#include "manager/view/node/machine.h"
#include "manager/view/predicates.h"
#include "manager/view/resource/holds.h"
#include "manager/volume/bound_volume.h"
#include "manager/volume/decide.h"
#include "manager/volume/edit.h"
#include "manager/volume/folder.h"
#include "manager/volume/logs/untied.h"
#include "manager/volume/machine.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/node_mounts.h"
#include "manager/volume/place/handover.h"
#include "manager/volume/policy.h"
#include "manager/volume/replicated/record.h"
#include "manager/volume/restored.h"
#include "manager/volume/shared_mount.h"
#include "proto/pb.h"

#define MISSING_KEPT_NS   (86400 * SW_NS_PER_S)
#define UNUSED_COPIES_MAX 1024
#define SLOTS_SEARCHED    64 /* a late first write of a higher slot holds its volume instead */
#define REMOVED_USERS_MAX 16 /* of one copy; such a service may be created again */

struct inventory {
    const struct volume_batch *batch;
    const struct view *view;
    const struct volume_holders *holders;
    Swarm__V1__Volume *record;
};

static bool lists_as_removed(const struct view_node *node, uint64_t entry)
{
    const Swarm__V1__NodeDescription *d = node->n->description;

    for (size_t i = 0; d != NULL && i < d->n_removed_volumes; i++) {
        if (d->removed_volumes[i] == entry)
            return true;
    }
    return false;
}

static void lose(const struct inventory *x, Swarm__V1__VolumeCopy *copy,
                 Swarm__V1__VolumeCopy__Loss loss)
{
    copy->loss = loss;
    copy->former_node = copy->node;
    copy->node = 0;
    if (copy->n_users > 0) /* doubt_after_restore() needs the age of the others */
        copy->since_ns = (uint64_t)x->batch->now_ns;
}

/* ---- a home ---------------------------------------------------------------------------------- */

/* A node keeps the ID of a directory that it already had, and 1.9 chose its own. */
static bool is_copy_of_home(const Swarm__V1__VolumeCopy *home, const Swarm__V1__VolumeIdentity *is)
{
    if (is == NULL || home->id == 0 || (is->id == home->id && is->move == home->last_move))
        return true;
    return !home->written && (!volume_identity_is_used(is) || is->token == home->token);
}

/* The statuses of earlier tasks no longer count, because since_ns and the token change. */
static void untie(const struct inventory *x, Swarm__V1__VolumeCopy *home)
{
    home->has_data = home->written = false;
    home->token = volume_batch_random(x->batch);
    home->since_ns = (uint64_t)x->batch->now_ns;
}

static void note_present(const struct inventory *x, Swarm__V1__VolumeCopy *home,
                         const Swarm__V1__NodeVolume *reported)
{
    const bool is_empty = reported->content == MOUNT_CONTENT(EMPTY);

    volume_edit_learn(home, reported);
    if (reported->identity != NULL) {
        home->id = reported->identity->id;
        home->last_move = reported->identity->move;
    }
    /* An empty report may be older than the status of a task that wrote, but not than another report. */
    if (home->ties_when_written && is_empty && home->written)
        untie(x, home);
    else if (home->ties_when_written
                 ? !is_empty
                 : volume_identity_is_used(reported->identity) || home->used_ns != 0)
        home->has_data = home->written = true;
}

static void compare_home(const struct inventory *x, Swarm__V1__VolumeCopy *home,
                         const struct view_node *node, const Swarm__V1__NodeVolume *reported)
{
    const Swarm__V1__VolumeMove *move = moving_volume_find(x->view, x->record->name, home->node);

    if (reported != NULL && is_copy_of_home(home, reported->identity)) {
        note_present(x, home, reported);
        return;
    }
    /* The target of a move, or of a restore on new machines, has yet to list its copy (usage.c). */
    if ((move != NULL && (move->stage != MOVE_STAGE(CLEANING) || !home->listed)) ||
        (home->written && !home->listed && !lists_as_removed(node, home->id)))
        return;
    if (lists_as_removed(node, home->id)) {
        lose(x, home, VOLUME_LOSS(REMOVED_BY_USER));
        return;
    }
    /* A node deletes a project volume that has no data and is not in use. */
    if (home->written && reported == NULL && lists_as_removed(node, SW_REMOVED_UNWRITTEN(home->id)))
        untie(x, home);
    if (reported != NULL || (home->written && local_volume_list_is_complete(node))) {
        lose(x, home, VOLUME_LOSS(MISSING));
    } else if (!home->written && home->has_data && home->used_ns != 0 &&
               !local_volume_list_is_complete(node)) {
        /* It does not fit into the node's report, but must exist all the same. */
        home->written = true;
        home->id = volume_copy_id(home);
    } else if (!home->written) {
        home->listed = false;
        pb_free(sw_steal(home->identity));
    }
}

/* ---- any copy -------------------------------------------------------------------------------- */

static void compare_other(Swarm__V1__VolumeCopy *copy, const struct view_node *node,
                          const Swarm__V1__NodeVolume *reported)
{
    /* After a crash, a node reports identities once it has synced them. A machine that has returned reports only once. */
    const bool stays_unknown = reported->identity == nullptr && node_has_returned(node->n);

    volume_edit_learn(copy, reported);
    if (reported->content != MOUNT_CONTENT(EMPTY))
        copy->has_data |= stays_unknown || volume_identity_is_used(reported->identity);
    else if (node_is_ready(node->n)) /* otherwise a task may have written since the report */
        copy->has_data = false;
}

/* Only the token that the record knows shows that a folder was not used in the history that a restore has lost. */
static void doubt_after_restore(const struct inventory *x, Swarm__V1__VolumeCopy *copy,
                                uint64_t token)
{
    const uint64_t restored_ns = view_cluster(x->view)->restored_ns;

    if (copy->since_ns < restored_ns && (token == 0 || token != copy->token)) {
        volume_edit_set_outdated(copy, false);
        copy->since_ns = restored_ns;
    }
    copy->token = token;
}

static void compare_with_node(const struct inventory *x, Swarm__V1__VolumeCopy *copy)
{
    const char *name = x->record->name;
    const struct view_node *node = view_node(x->view, copy->node);
    const Swarm__V1__NodeVolume *reported = local_volume_on(node, name);

    if (node == NULL) {
        lose(x, copy, VOLUME_LOSS(NODE_REMOVED));
        return;
    }
    if (strcmp(copy->hostname, view_node_name(node)) != 0)
        pb_set_string(&copy->hostname, view_node_name(node));
    volume_edit_name_machine(copy, node);
    copy->down_ns = volume_node_is_down(node) ? node->n->status->since_ns : 0;
    if (!volume_node_is_down(node) && copy->acceptance == VOLUME_ACCEPTANCE(ACCEPTED_WHILE_AWAY)) {
        copy->acceptance = VOLUME_ACCEPTANCE(UNACCEPTED);
        copy->departed_ns = (uint64_t)x->batch->now_ns;
    }
    if (volume_node_is_down(node) && copy->n_users > 0 &&
        copy->down_ns > view_cluster(x->view)->restored_ns) /* its tasks go when it is removed */
        copy->used_ns =
            (uint64_t)volume_copy_last_used_ns(x->view, x->record, copy, x->batch->now_ns);
    if (folder_is_name(name)) {
        if (folder_is_written(x->view, node, name,
                              copy->n_users > 0 || !volume_has_current_copy(x->record))) {
            copy->has_data = true;
            copy->written = copy->n_users > 0;
            if (copy->n_users == 0)
                doubt_after_restore(x, copy, folder_token(x->view, node, name));
        }
    } else if (copy->n_users > 0) {
        compare_home(x, copy, node, reported);
    } else if (reported != NULL) {
        compare_other(copy, node, reported);
    }
    if (x->record->ties_nothing)
        copy->has_data = copy->written = false;
    /* All writers that were assigned to an ordinary volume have ended without running. */
    if (copy->n_users > 0 && copy->has_data && !copy->ties_when_written && !copy->written &&
        copy->used_ns == 0 && copy->node != 0 && node_is_ready(node->n) &&
        !local_volume_is_in_use(x->view, node, name))
        copy->has_data = false;
    copy->leaving &= copy->n_users > 0 && !copy->has_data;
}

static void add_reported(const struct inventory *x)
{
    SW_CLEANUP(sw_map_fini) struct sw_map known = { 0 };
    const uint64_t *nodes;
    size_t n = volume_holders_of(x->holders, x->record->name, &nodes);
    size_t unused = 0;

    for (size_t i = 0; n > 0 && i < x->record->n_copies; i++) {
        sw_map_set(&known, x->record->copies[i]->node, x->record);
        unused += x->record->copies[i]->n_users == 0;
    }
    for (size_t i = 0; i < n && unused < UNUSED_COPIES_MAX; i++) {
        const struct view_node *node = view_node(x->view, nodes[i]);

        if (sw_map_get(&known, nodes[i]) != NULL ||
            (folder_is_name(x->record->name) &&
             !folder_is_written(x->view, node, x->record->name, true)))
            continue;
        sw_map_set(&known, nodes[i], x->record);
        compare_with_node(x, volume_edit_add_copy(x->record, node, x->batch->now_ns));
        unused++;
    }
}

void volume_inventory_add(const struct volume_batch *b, const struct volume_holders *h,
                          Swarm__V1__Volume *record)
{
    add_reported(&(struct inventory){ b, b->view, h, record });
}

Swarm__V1__Volume *volume_inventory_open(struct volume_batch *b, const struct volume_holders *h,
                                         const char *name)
{
    Swarm__V1__Volume *record = volume_batch_edit(b, name);

    if (record->n_copies == 0)
        volume_inventory_add(b, h, record);
    return record;
}

/* ---- finding a copy again -------------------------------------------------------------------- */

/* True if a user has created or imported @is in place of the missing copy of @home. */
static bool is_replacement(const Swarm__V1__VolumeCopy *home, const Swarm__V1__VolumeIdentity *is)
{
    return is != NULL && is->id != home->id &&
           (is->imported_ns != 0 ? is->imported_ns > home->used_ns && is->move == 0
                                 : is->requested && !volume_identity_is_used(is));
}

static void find_again(const struct inventory *x, Swarm__V1__VolumeCopy *copy)
{
    const struct view_node *node = volume_machine_node(x->view, copy);
    const Swarm__V1__NodeVolume *reported = local_volume_on(node, x->record->name);
    Swarm__V1__VolumeCopy *there = node != NULL ? volume_copy_on(x->record, node->o->key) : NULL;
    bool is_replaced = false;

    if (node == NULL ||
        (there != NULL && (there->n_users + there->n_departed > 0 || there->outdated)))
        return;
    if (copy->loss > VOLUME_LOSS(NODE_REMOVED)) {
        if (reported == NULL || reported->identity == NULL)
            return;
        is_replaced = is_replacement(copy, reported->identity);
        if (!is_replaced && !is_copy_of_home(copy, reported->identity))
            return;
    }
    if (there != NULL) { /* it says no more than the report, and is forgotten below */
        there->node = 0;
        there->has_data = false;
        there->loss = VOLUME_LOSS(MISSING);
    }
    copy->node = node->o->key;
    copy->former_node = 0;
    copy->loss = VOLUME_LOSS(NONE);
    if (is_replaced) {
        copy->id = 0;
        copy->written = false;
        volume_decide_home(x->batch, x->record, copy);
        volume_decide_others(x->batch, x->record, copy, VOLUME_OTHERS_DIVERGE);
    }
    compare_with_node(x, copy);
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
static bool is_awaited(const struct inventory *x, const Swarm__V1__VolumeCopy *copy)
{
    for (size_t i = 0; copy->has_data && i < copy->n_users; i++) {
        const struct view_service *s = volume_user_service(x->view, x->record, copy->users[i]);

        if (s != NULL && s->s->meta->created_ns <= copy->used_ns &&
            volume_policy_wait_ns(x->view, s->s->spec, NULL, NULL) == SW_LOST_VOLUME_WAIT)
            return true;
    }
    return false;
}

static bool has_user(const struct inventory *x, const Swarm__V1__VolumeCopy *copy)
{
    for (size_t i = 0; i < copy->n_users; i++) {
        if (volume_user_service(x->view, x->record, copy->users[i]) != NULL)
            return true;
    }
    return false;
}

/* True if a decision has given up a copy with data. Its empty successor must stay the home until a service uses it, as after
 * "volume use --empty" for a stack that is about to be deployed. */
static bool replaces_data(const struct inventory *x)
{
    for (size_t i = 0; i < x->record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = x->record->copies[i];

        if (copy->node != 0 && copy->has_data && copy->n_users == 0 && !volume_copy_holds(copy))
            return true;
    }
    return false;
}

/* @has_service: a service that exists has or had data in one of the copies. */
static bool is_needed(const struct inventory *x, Swarm__V1__VolumeCopy *copy, bool has_service)
{
    const char *name = x->record->name;
    const struct view_node *node = view_node(x->view, copy->node);
    const Swarm__V1__NodeVolume *reported = local_volume_on(node, name);

    if (copy->loss == VOLUME_LOSS(REMOVED_BY_USER))
        return is_awaited(x, copy);
    if ((reported != NULL && reported->mounted) || folder_is_exempt(node, name))
        return false;
    if (moving_volume_find(x->view, name, node != NULL ? copy->node : copy->former_node) != NULL &&
        (node != NULL || copy->has_data))
        return true;
    if (!copy->has_data && copy->n_users > 0) {
        if (has_user(x, copy) || local_volume_is_in_use(x->view, node, name) ||
            (node != nullptr && replaces_data(x)))
            return true;
        while (copy->n_users > 0)
            volume_edit_remove_user(copy->users, &copy->n_users, 0);
    }
    /* A service that waits for a lost home, as after a rename, is not yet among its users. It may
     * not even exist yet. */
    for (size_t i = 0; !has_service && node == NULL && i < copy->n_users; i++)
        has_service = handover_may_follow(x->view, copy->users[i]->service);
    if (!has_service && node == NULL && copy->n_users > 0)
        has_service = shared_mount_has_service(x->view, name);
    /* Users may try "stack rm" and "stack deploy" when a task waits for a missing volume. */
    if (copy->loss == VOLUME_LOSS(MISSING))
        return copy->n_users > 0 &&
               (has_service || x->batch->now_ns < (int64_t)copy->since_ns + MISSING_KEPT_NS);
    if (node == NULL)
        return copy->has_data && has_service;
    /* The target of a move may have joined again without installing its copy. */
    if (copy->n_users > 0 || reported != NULL || (copy->written && !copy->listed))
        return true;
    /* "snapshot restore" may finish before the node has listed the last volumes that it got. */
    if (!copy->listed && volume_restored_is_unused(x->view, copy) &&
        x->batch->now_ns < (int64_t)copy->since_ns + MISSING_KEPT_NS)
        return true;
    return copy->has_data &&
           (folder_is_name(name) || !node_is_ready(node->n) ||
            !local_volume_list_is_complete(node) || local_volume_is_in_use(x->view, node, name));
}

static void forget(const struct inventory *x)
{
    Swarm__V1__Volume *record = x->record;
    bool is_informative = moving_volume_find(x->view, record->name, 0) != NULL;
    bool has_service = false;

    for (size_t i = 0; i < record->n_copies; i++) {
        has_service |= prune_users(x->view, record->copies[i]->users, &record->copies[i]->n_users);
        has_service |=
            prune_users(x->view, record->copies[i]->departed, &record->copies[i]->n_departed);
    }
    for (size_t i = record->n_copies; i-- > 0;) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];

        if (!is_needed(x, record->copies[i], has_service))
            volume_edit_remove_copy(record, i);
        else
            is_informative |=
                copy->n_users + copy->n_departed > 0 || copy->outdated ||
                (volume_copy_lacks_data(record, copy) &&
                 local_volume_is_in_use(x->view, view_node(x->view, copy->node), record->name));
    }
    /* A record that says no more than the nodes' own lists is not kept. */
    while (!is_informative && record->n_copies > 0)
        volume_edit_remove_copy(record, record->n_copies - 1);
}

/* Users who have limited the wait for their data do not want a task to wait for a person either. */
static void end_limited_holds(const struct inventory *x)
{
    bool is_held = false;

    for (size_t i = 0; i < x->record->n_copies; i++)
        is_held |= volume_copy_holds(x->record->copies[i]);
    for (size_t i = 0; is_held && i < x->record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *home = x->record->copies[i];

        if (home->n_users > 0 && home->node != 0 && volume_home_holder(x->record, home) != NULL &&
            has_user(x, home) &&
            volume_policy_wait_ns(x->view, NULL, x->record, home) != SW_LOST_VOLUME_WAIT)
            volume_decide_others(x->batch, x->record, home, VOLUME_OTHERS_UNDECIDED);
    }
}

/* Only a service that exists can have a problem. Those that continue in the home of a removed one, as after a
 * rename, lack the same data. A user who has accepted that is not asked again. */
static void inherit_divergence(const struct inventory *x, Swarm__V1__VolumeCopy *copy)
{
    const Swarm__V1__VolumeCopy__Acceptance acceptance = copy->acceptance;

    for (size_t i = 0; i < copy->n_departed; i++) {
        const Swarm__V1__VolumeUser *user = copy->departed[i];
        const Swarm__V1__VolumeCopy *last = NULL;

        if (view_by_name(x->view, VIEW_SERVICE, user->service) != NULL)
            continue;
        for (size_t k = 0; k < user->n_slots; k++) {
            const Swarm__V1__VolumeCopy *home =
                volume_copy_of(x->record, (struct volume_slot){ user->service, user->slots[k] });

            if (home != NULL && home != last)
                volume_edit_diverge(copy, home, x->batch->now_ns);
            last = home;
        }
    }
    copy->acceptance = acceptance;
}

/* A task of a removed service may still be stopping, or its node may have yet to list what it has written.
 * And the identity of a restored or imported slot volume does not name its service. */
static bool has_slot_volume(const struct volume_batch *b, const struct volume_holders *h,
                            const Swarm__V1__Volume *paths)
{
    const uint64_t *nodes;

    for (size_t i = 0; i < paths->n_image_volumes; i++) {
        for (uint64_t slot = 0; slot <= SLOTS_SEARCHED; slot++) {
            SW_CLEANUP(sw_free_ptr)
            char *name = sw_slot_volume_name(paths->name + 1, paths->image_volumes[i], slot);

            if (volume_batch_get(b, name) != NULL || volume_holders_of(h, name, &nodes) > 0 ||
                replicated_volume_find(b->view, name) != NULL)
                return true;
        }
    }
    return false;
}

static void forget_paths(struct volume_batch *b, const struct volume_holders *h, const char *name)
{
    Swarm__V1__Volume *record;
    const uint64_t *nodes;

    /* Until "snapshot restore" has finished, the slot volumes have neither records nor nodes. */
    if (view_by_name(b->view, VIEW_SERVICE, name + 1) != NULL ||
        holds_is_held(b->view, HOLD_TASKS) || volume_holders_of(h, name, &nodes) > 0 ||
        has_slot_volume(b, h, volume_batch_get(b, name)))
        return;
    record = volume_batch_edit(b, name);
    while (record->n_image_volumes > 0)
        sw_free(record->image_volumes[--record->n_image_volumes]);
}

void volume_inventory_update(struct volume_batch *b, const struct volume_holders *h,
                             const char *name)
{
    const Swarm__V1__VolumeMove *move = moving_volume_find(b->view, name, 0);
    struct inventory x = { b, b->view, h, NULL };
    const uint64_t *nodes;
    size_t n_homes;

    /* Only readers run without a record, and one of several copies may have data that they lack. */
    if (move == NULL && volume_batch_get(b, name) == NULL &&
        (local_volume_is_paths_name(name) || volume_holders_of(h, name, &nodes) < 2))
        return;
    if (local_volume_is_paths_name(name)) {
        (bound_volume_is_record(name) ? bound_volume_forget : forget_paths)(b, h, name);
        return;
    }
    x.record = volume_batch_edit(b, name);
    volume_untied_update(b, x.record);
    n_homes = volume_count_homes(x.record);
    for (size_t i = 0; i < x.record->n_copies; i++) {
        Swarm__V1__VolumeCopy *copy = x.record->copies[i];

        if (copy->node != 0)
            compare_with_node(&x, copy);
        if (copy->node == 0)
            find_again(&x, copy);
        inherit_divergence(&x, copy);
    }
    add_reported(&x);
    if (move == NULL)
        end_limited_holds(&x);
    /* Invariant 4. Nothing above binds a slot, and what follows only forgets. */
    assert(volume_count_homes(x.record) == n_homes);
    forget(&x);
}
