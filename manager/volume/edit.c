/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/edit.h"

#include <assert.h>
#include <string.h>

#include "common/base/array.h"
#include "manager/view/node/machine.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"

/* A former home may still receive the last token that was issued for it. */
static bool was_used_since(const Swarm__V1__VolumeCopy *copy, const Swarm__V1__VolumeIdentity *is)
{
    const Swarm__V1__VolumeIdentity *was = copy->identity;

    if (copy->token != 0 && is->token == copy->token)
        return false;
    if (was == NULL) /* the record has only the claim, or nothing if a task had none */
        return is->token != 0 && copy->id != 0 && is->id != copy->id;
    return is->id != was->id || is->move != was->move || is->token != was->token ||
           is->imported_ns != was->imported_ns;
}

void volume_edit_learn(Swarm__V1__VolumeCopy *copy, const Swarm__V1__NodeVolume *reported)
{
    const Swarm__V1__VolumeIdentity *identity = reported->identity;

    copy->listed = true;
    if (identity == NULL || pb_equal(identity, copy->identity))
        return;
    if (copy->n_users == 0 && was_used_since(copy, identity)) {
        volume_edit_set_outdated(copy, false);
        copy->slot = identity->slot;
        copy->has_data = false;
    }
    pb_free(copy->identity);
    copy->identity = pb_clone(identity);
}

void volume_edit_name_machine(Swarm__V1__VolumeCopy *copy, const struct view_node *node)
{
    copy->machine = node_proved_machine(node->n);
    copy->machine_id = node_asserted_machine(node->n);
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
    volume_edit_name_machine(copy, node);
    if (reported != NULL) {
        volume_edit_learn(copy, reported);
        copy->slot = reported->identity != NULL ? reported->identity->slot : 0;
    }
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
    sw_array_grow(user->slots, user->n_slots, 1);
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

void volume_edit_depart(Swarm__V1__VolumeCopy *copy, struct volume_slot slot, int64_t now_ns)
{
    if (volume_users_have(copy->users, copy->n_users, slot))
        return;
    if (copy->n_departed == 0)
        copy->departed_ns = (uint64_t)now_ns;
    if (!volume_users_have(copy->departed, copy->n_departed, slot))
        copy->acceptance = VOLUME_ACCEPTANCE(UNACCEPTED);
    copy->outdated = false;
    add_slot(&copy->departed, &copy->n_departed, slot);
}

void volume_edit_diverge(Swarm__V1__VolumeCopy *copy, const Swarm__V1__VolumeCopy *home,
                         int64_t now_ns)
{
    for (size_t i = 0; i < home->n_users; i++) {
        const Swarm__V1__VolumeUser *user = home->users[i];

        for (size_t k = 0; k < user->n_slots; k++)
            volume_edit_depart(copy, (struct volume_slot){ user->service, user->slots[k] }, now_ns);
    }
}

void volume_edit_set_outdated(Swarm__V1__VolumeCopy *copy, bool outdated)
{
    copy->outdated = outdated;
    copy->departed_ns = 0;
    while (copy->n_departed > 0)
        volume_edit_remove_user(copy->departed, &copy->n_departed, 0);
}

void volume_edit_bind(Swarm__V1__VolumeCopy *from, Swarm__V1__VolumeCopy *to,
                      struct volume_slot slot)
{
    assert(from != to);
    to->outdated = false;
    add_slot(&to->users, &to->n_users, slot);
    remove_slot(to->departed, &to->n_departed, slot);
    if (from != NULL)
        remove_slot(from->users, &from->n_users, slot);
}

void volume_edit_accept(Swarm__V1__VolumeCopy *copy, const Swarm__V1__VolumeCopy *home)
{
    for (size_t i = 0; copy->n_departed > 0 && i < home->n_users; i++) {
        const Swarm__V1__VolumeUser *user = home->users[i];

        for (size_t k = 0; k < user->n_slots; k++)
            remove_slot(copy->departed, &copy->n_departed,
                        (struct volume_slot){ user->service, user->slots[k] });
    }
}

void volume_edit_bind_all(Swarm__V1__VolumeCopy *from, Swarm__V1__VolumeCopy *to)
{
    assert(from != to);
    while (from->n_users > 0) {
        const Swarm__V1__VolumeUser *user = from->users[0];

        for (size_t k = 0; k < user->n_slots; k++)
            volume_edit_bind(NULL, to, (struct volume_slot){ user->service, user->slots[k] });
        volume_edit_remove_user(from->users, &from->n_users, 0);
    }
}
