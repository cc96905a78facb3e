/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/place/handover.h"

#include <ctype.h>
#include <string.h>

#include "common/base/alloc.h"
#include "manager/view/predicates.h"
#include "manager/view/stack/claims.h"
#include "manager/view/stack/stack.h"
#include "manager/volume/edit.h"
#include "manager/volume/folder.h"
#include "manager/volume/rename.h"
#include "manager/volume/shared_mount.h"

/* ---- in the revision that removes a service -------------------------------------------------- */

bool handover_is_successor(const struct view *v, const Swarm__V1__ServiceSpec *next,
                           const Swarm__V1__Service *old)
{
    const struct view_service *s = view_service_by_name(v, next->annotations->name);

    return (s == NULL || rename_waits_for(s->s, old->meta->key)) &&
           next->mode_case == old->spec->mode_case && shared_mount_find(next, old->spec) != NULL;
}

static bool has_placed_task(const struct view_service *s)
{
    sw_list_each(l, &s->tasks)
    {
        if (sw_list_entry(l, struct view_task, of_service)->t->node != 0)
            return true;
    }
    return false;
}

static void pass_home(const Swarm__V1__Volume *record, Swarm__V1__VolumeCopy *home,
                      const struct view_service *old, const char *name)
{
    const bool is_undone = volume_users_find(home->users, home->n_users, name) != NULL;
    size_t at = 0;

    while (at < home->n_users && strcmp(home->users[at]->service, old->o->name) != 0)
        at++;
    if (at == home->n_users || !home->has_data)
        return;
    for (size_t i = 0; i < home->users[at]->n_slots; i++) {
        const struct volume_slot slot = { name, home->users[at]->slots[i] };

        if (volume_copy_of(record, slot) == NULL)
            volume_edit_bind(NULL, home, slot);
    }
    /* Otherwise the former name stays, because a node may yet report what was written under it. */
    if (is_undone && !has_placed_task(old))
        volume_edit_remove_user(home->users, &home->n_users, at);
}

/* Slot 1 stands for all in the paths that do not contain the slot number. */
static void pass_slot(struct volume_batch *b, const struct view_service *old,
                      const Swarm__V1__ServiceSpec *next, const char *name, uint64_t slot)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes wanted = { 0 };
    SW_CLEANUP(local_volumes_fini) struct local_volumes data = { 0 };

    local_data_of_slot(b->view, old->s->spec, old->o->id, slot, &data);
    local_data_of_slot(b->view, next, nullptr, slot, &wanted);
    for (size_t i = 0; i < data.n; i++) {
        Swarm__V1__Volume *record;

        if (!folder_is_name(data.names[i]) || !local_volumes_has(&wanted, data.names[i]) ||
            volume_batch_get(b, data.names[i]) == NULL ||
            (slot != 1 && !(data.flags[i] & LOCAL_OF_SLOT)))
            continue;
        record = volume_batch_edit(b, data.names[i]);
        for (size_t k = 0; k < record->n_copies; k++)
            pass_home(record, record->copies[k], old, name);
    }
}

void handover_folders(struct volume_batch *b, const struct view_service *old,
                      const Swarm__V1__ServiceSpec *next)
{
    const uint64_t replicas = mode_is_replicated(old->s->spec) ? mode_replicas(old->s->spec) : 0;
    SW_CLEANUP(sw_free_ptr) char *lower = sw_strdup(next->annotations->name);

    for (char *c = lower; *c != '\0'; c++)
        *c = (char)tolower((unsigned char)*c);
    for (uint64_t slot = 1; slot == 1 || (slot <= replicas && slot <= VOLUME_SLOTS_MAX); slot++)
        pass_slot(b, old, next, lower, slot);
}

bool handover_may_follow(const struct view *v, const char *former)
{
    resource_each(r, v, RESOURCE_STACK)
    {
        const Swarm__V1__Stack *stack = stack_of(v, r);

        if (stack != NULL && stack->attempt->phase == STACK_PHASE(APPLYING) &&
            stack->attempt->kind != STACK_KIND(REMOVAL) && claims_name_service(v, r->name, former))
            return true;
    }
    return false;
}

/* ---- when a task is placed ------------------------------------------------------------------- */

static bool has_any_claim(const struct view *v, const char *service)
{
    resource_each(r, v, RESOURCE_STACK_CLAIMS)
    {
        if (claims_name_service(v, r->name, service))
            return true;
    }
    return false;
}

/* True if the service @name is in the stack of @s, or was removed and has a claim there. One that was removed under 2.0 has no
 * claim anywhere, and counts if @s has waited for a removal. */
static bool is_of_stack(const struct view *v, const struct view_service *s, const char *name)
{
    const char *stack = stack_name_of(s->s->spec->annotations);
    const struct view_service *other = view_service_by_name(v, name);

    if (other == nullptr)
        return claims_name_service(v, stack, name) ||
               (s->s->n_renamed_from > 0 && !has_any_claim(v, name));
    return other == s || stack_owns(stack, other->s->spec->annotations) ||
           rename_waits_for(other->s, s->o->key);
}

static bool is_home_of_stack(const struct view *v, const struct view_service *s,
                             const Swarm__V1__VolumeCopy *home)
{
    for (size_t i = 0; home != nullptr && i < home->n_users; i++) {
        if (is_of_stack(v, s, home->users[i]->service))
            return true;
    }
    return false;
}

/* True if @home has data, and the services of the stack that have used it are gone. */
static bool is_vacant(const struct view *v, const struct view_service *s,
                      const Swarm__V1__VolumeCopy *home)
{
    bool has_former = false;

    for (size_t i = 0; i < home->n_users; i++) {
        const struct view_service *user = view_service_by_name(v, home->users[i]->service);

        if (!is_of_stack(v, s, home->users[i]->service))
            return false;
        /* If a rename is undone, the former name exists again, but only waits for @s to be removed. */
        if (user == nullptr || rename_waits_for(user->s, s->o->key))
            has_former = true;
        else if (user == s || has_placed_task(user))
            return false;
    }
    return has_former && home->has_data;
}

const Swarm__V1__VolumeCopy *handover_home(const struct view *v, const struct view_service *s,
                                           const Swarm__V1__Volume *record, uint64_t key,
                                           const Swarm__V1__VolumeCopy *allowed)
{
    const Swarm__V1__VolumeCopy *best = nullptr;

    if (is_home_of_stack(v, s, allowed))
        return allowed;
    for (size_t i = 0; record != nullptr && i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];

        if (is_vacant(v, s, copy) && (best == nullptr || copy->slot == key))
            best = copy;
    }
    return best != nullptr ? best : allowed;
}
