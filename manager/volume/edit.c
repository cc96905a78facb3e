/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/edit.h"

#include <assert.h>
#include <string.h>

#include "common/base/macro.h"
#include "common/base/time.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"

#define EPOCH_AHEAD_MAX_MS 86400000

/* The clock makes sure that a store which was restored from a backup reuses no epoch. */
uint64_t volume_epoch_after(const Swarm__V1__Volume *record, int64_t now_ns)
{
    const uint64_t last = record != NULL ? SW_MIN(record->epoch, UINT64_MAX - 1) : 0;

    return SW_MAX(last + 1, (uint64_t)(now_ns / SW_NS_PER_MS));
}

void volume_edit_new_epoch(Swarm__V1__Volume *record, Swarm__V1__VolumeCopy *copy, int64_t now_ns)
{
    copy->epoch = record->epoch = volume_epoch_after(record, now_ns);
}

void volume_edit_set_stamp(Swarm__V1__VolumeCopy *copy, const Swarm__V1__VolumeStamp *stamp)
{
    pb_free(copy->stamp);
    copy->stamp = stamp != NULL ? pb_clone(stamp) : NULL;
}

void volume_edit_learn(Swarm__V1__Volume *record, Swarm__V1__VolumeCopy *copy,
                       const Swarm__V1__NodeVolume *reported, int64_t now_ns)
{
    const Swarm__V1__VolumeIdentity *identity = reported->identity;
    const uint64_t max_epoch =
        SW_MAX(record->epoch, (uint64_t)(now_ns / SW_NS_PER_MS) + EPOCH_AHEAD_MAX_MS);

    copy->listed = true;
    if (identity == NULL || pb_equal(identity, copy->identity))
        return;
    if (copy->identity != NULL && copy->identity->imported_ns != identity->imported_ns) {
        copy->since_ns = (uint64_t)now_ns;
        copy->outdated = false;
    }
    pb_free(copy->identity);
    copy->identity = pb_clone(identity);
    /* A node must not be able to take the epochs far ahead of the clock. */
    if (identity->stamp != NULL && identity->stamp->epoch > max_epoch)
        pb_free(sw_steal(copy->identity->stamp));
    if (copy->identity->stamp != NULL)
        record->epoch = SW_MAX(record->epoch, copy->identity->stamp->epoch);
    for (size_t i = 0; i < identity->n_writers; i++) {
        if (identity->writers[i]->epoch > max_epoch)
            copy->identity->writers[i]->epoch = 0;
        record->epoch = SW_MAX(record->epoch, copy->identity->writers[i]->epoch);
    }
}

Swarm__V1__VolumeCopy *volume_edit_add_copy(Swarm__V1__Volume *record, const struct view_node *node,
                                            int64_t now_ns)
{
    Swarm__V1__VolumeCopy *copy = volume_copy_on(record, node->o->key);
    const Swarm__V1__NodeVolume *reported;

    if (copy != NULL)
        return copy;
    copy = pb_new(&swarm__v1__volume_copy__descriptor);
    copy->node = node->o->key;
    copy->since_ns = (uint64_t)now_ns;
    pb_set_string(&copy->hostname, view_node_name(node));
    reported = local_volume_on(node, record->name);
    if (reported != NULL)
        volume_edit_learn(record, copy, reported, now_ns);
    pb_add(&record->n_copies, &record->copies, copy);
    return copy;
}

void volume_edit_remove_copy(Swarm__V1__Volume *record, size_t i)
{
    pb_free(record->copies[i]);
    memmove(&record->copies[i], &record->copies[i + 1], (--record->n_copies - i) * sizeof(void *));
}

/* ---- users ----------------------------------------------------------------------------------- */

void volume_edit_remove_user(Swarm__V1__VolumeUser **users, size_t *n, size_t i)
{
    pb_free(users[i]);
    memmove(&users[i], &users[i + 1], (--*n - i) * sizeof(void *));
}

static void add_slot(Swarm__V1__VolumeUser ***users, size_t *n, struct volume_slot slot)
{
    Swarm__V1__VolumeUser *user = volume_users_find(*users, *n, slot.service);
    size_t at;

    if (volume_users_have(*users, *n, slot))
        return;
    if (user == NULL) {
        user = pb_new(&swarm__v1__volume_user__descriptor);
        pb_set_string(&user->service, slot.service);
        pb_add(n, users, user);
    }
    at = volume_user_position(user, slot.number);
    user->slots = sw_realloc(user->slots, (user->n_slots + 1) * sizeof(*user->slots));
    memmove(&user->slots[at + 1], &user->slots[at], (user->n_slots++ - at) * sizeof(*user->slots));
    user->slots[at] = slot.number;
}

static void remove_slot(Swarm__V1__VolumeUser **users, size_t *n, struct volume_slot slot)
{
    for (size_t i = 0; i < *n; i++) {
        Swarm__V1__VolumeUser *user = users[i];
        size_t at;

        if (!volume_users_have(&users[i], 1, slot))
            continue;
        at = volume_user_position(user, slot.number);
        memmove(&user->slots[at], &user->slots[at + 1],
                (--user->n_slots - at) * sizeof(*user->slots));
        if (user->n_slots == 0)
            volume_edit_remove_user(users, n, i);
        return;
    }
}

void volume_edit_unbind(Swarm__V1__VolumeCopy *copy, struct volume_slot slot)
{
    remove_slot(copy->users, &copy->n_users, slot);
}

void volume_edit_accept(Swarm__V1__VolumeCopy *copy, struct volume_slot slot)
{
    remove_slot(copy->departed, &copy->n_departed, slot);
}

void volume_edit_depart(Swarm__V1__VolumeCopy *copy, struct volume_slot slot, int64_t now_ns)
{
    if (volume_users_have(copy->users, copy->n_users, slot))
        return;
    if (copy->n_departed == 0)
        copy->departed_ns = (uint64_t)now_ns;
    copy->outdated = false;
    copy->unwritten = false;
    add_slot(&copy->departed, &copy->n_departed, slot);
}

void volume_edit_bind(Swarm__V1__VolumeCopy *from, Swarm__V1__VolumeCopy *to,
                      struct volume_slot slot)
{
    assert(from != to);
    to->outdated = false;
    to->candidate = false;
    add_slot(&to->users, &to->n_users, slot);
    volume_edit_accept(to, slot);
    if (from != NULL)
        volume_edit_unbind(from, slot);
}

void volume_edit_bind_user(Swarm__V1__VolumeCopy *from, size_t i, Swarm__V1__VolumeCopy *to)
{
    const Swarm__V1__VolumeUser *user = from->users[i];

    assert(from != to);
    for (size_t k = 0; k < user->n_slots; k++)
        volume_edit_bind(NULL, to, (struct volume_slot){ user->service, user->slots[k] });
    volume_edit_remove_user(from->users, &from->n_users, i);
}

void volume_edit_hand_over(Swarm__V1__Volume *record, Swarm__V1__VolumeCopy *from,
                           Swarm__V1__VolumeCopy *to, int64_t now_ns)
{
    to->outdated = from->outdated;
    while (from->n_users > 0)
        volume_edit_bind_user(from, 0, to);
    while (from->n_departed > 0) {
        const Swarm__V1__VolumeUser *user = from->departed[0];

        for (size_t k = 0; k < user->n_slots; k++)
            volume_edit_depart(to, (struct volume_slot){ user->service, user->slots[k] },
                               (int64_t)from->departed_ns);
        volume_edit_remove_user(from->departed, &from->n_departed, 0);
    }
    to->has_data = from->has_data || !from->outdated;
    to->unwritten = false;
    to->no_data &= from->no_data;
    to->used_ns = SW_MAX(to->used_ns, from->used_ns);
    to->last_move = SW_MAX(to->last_move, from->last_move);
    volume_edit_set_stamp(to, from->stamp);
    volume_edit_new_epoch(record, to, now_ns);
    from->epoch = to->epoch;
    from->outdated = true;
}
