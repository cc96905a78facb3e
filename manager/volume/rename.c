/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/rename.h"

#include <ctype.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/rules/label.h"
#include "common/rules/service/program.h"
#include "manager/view/predicates.h"
#include "manager/view/stack/claims.h"
#include "manager/view/stack/stack.h"
#include "manager/volume/edit.h"
#include "manager/volume/folder.h"
#include "manager/volume/shared_mount.h"
#include "proto/pb.h"

#define RENAMED_FROM_MAX 8

const struct view_service *rename_next_dropped(const struct view *v, const char **rest)
{
    while (*rest != NULL && **rest != '\0') {
        size_t len = strcspn(*rest, ",");
        SW_CLEANUP(sw_free_ptr) char *name = sw_strndup(*rest, len);
        const struct view_object *o = view_by_name(v, VIEW_SERVICE, name);

        *rest += len + ((*rest)[len] == ',');
        if (o != NULL)
            return view_as_service(o);
    }
    return NULL;
}

bool rename_is_of_stack(const struct view *v, const Swarm__V1__Service *s, const char *name)
{
    const char *stack = stack_name_of(s->spec->annotations);
    const struct view_service *other = view_service_by_name(v, name);

    return other != nullptr ? stack_owns(stack, other->s->spec->annotations)
                            : claims_name_service(v, stack, name);
}

bool rename_may_continue(const struct view *v, const Swarm__V1__Service *s, const char *former)
{
    return s->n_renamed_from > 0 || rename_is_of_stack(v, s, former);
}

bool rename_may_follow(const struct view *v, const char *former)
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

static void add_key(Swarm__V1__Service *s, uint64_t key)
{
    sw_array_grow(s->renamed_from, s->n_renamed_from, 1);
    s->renamed_from[s->n_renamed_from++] = key;
}

static void add_if_shared(Swarm__V1__Service *s, const struct view_service *old)
{
    if (s->n_renamed_from < RENAMED_FROM_MAX && shared_mount_find(s->spec, old->s->spec) != NULL)
        add_key(s, old->o->key);
}

static bool runs_same_program(const Swarm__V1__ServiceSpec *a, const Swarm__V1__ServiceSpec *b)
{
    return sw_program_is_same(SW_PROGRAM_OF(a->task->container), SW_PROGRAM_OF(b->task->container));
}

/* A project removes what has left its file, so a service that it keeps is in an inactive profile. One that a restored
 * revision keeps has run beside the others. A job ends by itself. */
static bool has_left_file(const struct view *v, const char *stack,
                          const struct view_service *dropped)
{
    const Swarm__V1__Stack *record = stack != nullptr ? stack_find(v, stack) : nullptr;
    const Swarm__V1__StackAttempt *a = record != nullptr ? record->attempt : nullptr;

    return !mode_is_job(dropped->s->spec) && !(a != nullptr && a->phase == STACK_PHASE(APPLYING) &&
                                               (a->is_project || a->kind == STACK_KIND(ROLLBACK)));
}

void rename_begin(const struct view *v, Swarm__V1__Service *s, const char *dropped, int64_t now_ns)
{
    const char *stack = view_label(s->spec->annotations, SW_LABEL_STACK);
    const struct view_service *old;

    for (const char *rest = dropped; (old = rename_next_dropped(v, &rest)) != NULL;) {
        if (has_left_file(v, stack, old) || runs_same_program(s->spec, old->s->spec))
            add_if_shared(s, old);
    }
    if (dropped != NULL || stack == NULL || shared_mount_find(s->spec, s->spec) == NULL)
        return;
    sw_list_each(l, view_list(v, VIEW_SERVICE))
    {
        const char *its_stack;

        old = view_as_service(sw_list_entry(l, struct view_object, link));
        if ((int64_t)old->s->meta->updated_ns > now_ns - RENAME_DEPLOY_NS)
            continue;
        its_stack = view_label(old->s->spec->annotations, SW_LABEL_STACK);
        if (its_stack != NULL && strcmp(its_stack, stack) == 0 &&
            runs_same_program(s->spec, old->s->spec))
            add_if_shared(s, old);
    }
    s->rename_presumed = s->n_renamed_from > 0;
}

bool rename_is_dropped(const struct view *v, const char *dropped, uint64_t key)
{
    const struct view_service *s;

    while ((s = rename_next_dropped(v, &dropped)) != NULL && s->o->key != key)
        continue;
    return s != NULL;
}

void rename_continue(const struct view *v, Swarm__V1__Service *s, const Swarm__V1__Service *was,
                     const char *dropped)
{
    s->n_renamed_from = 0;
    for (size_t i = 0; i < was->n_renamed_from; i++) {
        const struct view_service *old = view_service(v, was->renamed_from[i]);

        /* Once the tasks have been let go, they must not be held again. */
        if (old != NULL ? shared_mount_find(s->spec, old->s->spec) != NULL &&
                              (dropped == NULL || rename_is_dropped(v, dropped, old->o->key))
                        : pb_equal(s->spec->task->placement, was->spec->task->placement))
            add_key(s, was->renamed_from[i]);
    }
    s->rename_presumed = was->rename_presumed && dropped == NULL && s->n_renamed_from > 0;
}

size_t rename_position(const Swarm__V1__Service *s, uint64_t key)
{
    size_t i = 0;

    while (i < s->n_renamed_from && s->renamed_from[i] != key)
        i++;
    return i;
}

const struct view_service *rename_next_released(const struct view *v, const struct view_service *s,
                                                const Swarm__V1__ServiceSpec *next, int64_t now_ns,
                                                const struct view_service *previous)
{
    const struct sw_list *from = previous != NULL ? &previous->o->link : view_list(v, VIEW_SERVICE);

    if (next->task->force_update != s->s->spec->task->force_update ||
        (mode_is_replicated(next) && mode_replicas(next) == 0 && mode_replicas(s->s->spec) != 0))
        return NULL;
    for (struct sw_list *l = from->prev; l != &s->o->link; l = l->prev) {
        const struct view_service *later =
            view_as_service(sw_list_entry(l, struct view_object, link));

        if ((int64_t)later->s->meta->created_ns < now_ns - RENAME_DEPLOY_NS)
            break;
        if (later->s->rename_presumed &&
            rename_position(later->s, s->o->key) < later->s->n_renamed_from)
            return later;
    }
    return NULL;
}

void rename_note_update(const struct view *v, const struct view_service *s,
                        const Swarm__V1__ServiceSpec *next, int64_t now_ns, struct txn *x)
{
    const struct view_service *later = NULL;

    while ((later = rename_next_released(v, s, next, now_ns, later)) != NULL) {
        Swarm__V1__Service *copy = txn_edit_service(x, later);
        size_t i = rename_position(copy, s->o->key);

        copy->renamed_from[i] = copy->renamed_from[--copy->n_renamed_from];
    }
}

bool rename_holds(const struct view *v, const Swarm__V1__Service *s, struct sw_buf *why)
{
    for (size_t i = 0; i < s->n_renamed_from; i++) {
        const struct view_service *old = view_service(v, s->renamed_from[i]);
        const Swarm__V1__Mount *m = old != NULL ? shared_mount_find(s->spec, old->s->spec) : NULL;
        SW_CLEANUP(sw_free_ptr) char *place = m != NULL ? shared_mount_describe(m) : NULL;

        if (m == NULL)
            continue;
        sw_buf_printf(
            why,
            "waiting until service %s is removed, which %s no longer in the stack file or its "
            "active profiles and writes to %s: deploy with --prune. To let "
            "both write there, put it back into the file or select its profile, and run "
            "\"swarm stack deploy\"",
            old->s->spec->annotations->name, s->rename_presumed ? "seems to be" : "is", place);
        return true;
    }
    return false;
}

bool rename_is_successor(const struct view *v, const Swarm__V1__ServiceSpec *next,
                         const Swarm__V1__Service *old)
{
    const struct view_service *s = view_service_by_name(v, next->annotations->name);

    return (s == NULL || rename_position(s->s, old->meta->key) < s->s->n_renamed_from) &&
           next->mode_case == old->spec->mode_case && shared_mount_find(next, old->spec) != NULL;
}

bool rename_has_placed_task(const struct view_service *s)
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
    if (is_undone && !rename_has_placed_task(old))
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

void rename_pass_folders(struct volume_batch *b, const struct view_service *old,
                         const Swarm__V1__ServiceSpec *next)
{
    const uint64_t replicas = mode_is_replicated(old->s->spec) ? mode_replicas(old->s->spec) : 0;
    SW_CLEANUP(sw_free_ptr) char *lower = sw_strdup(next->annotations->name);

    for (char *c = lower; *c != '\0'; c++)
        *c = (char)tolower((unsigned char)*c);
    for (uint64_t slot = 1; slot == 1 || (slot <= replicas && slot <= VOLUME_SLOTS_MAX); slot++)
        pass_slot(b, old, next, lower, slot);
}
