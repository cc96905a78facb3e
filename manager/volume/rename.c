/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/rename.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/rules/label.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/stack/claims.h"
#include "manager/view/stack/stack.h"
#include "manager/volume/shared_mount.h"
#include "proto/pb.h"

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

bool rename_is_dropped(const struct view *v, const char *dropped, uint64_t key)
{
    const struct view_service *s;

    while ((s = rename_next_dropped(v, &dropped)) != NULL && s->o->key != key)
        continue;
    return s != NULL;
}

static void add_key(Swarm__V1__Service *s, uint64_t key)
{
    sw_array_grow(s->renamed_from, s->n_renamed_from, 1);
    s->renamed_from[s->n_renamed_from++] = key;
}

static void add_if_shared(Swarm__V1__Service *s, const struct view_service *old)
{
    if (shared_mount_find(s->spec, old->s->spec) != NULL)
        add_key(s, old->o->key);
}

static bool runs_after_deploy(const struct view_service *s)
{
    service_each_task(t, s)
    {
        if (task_is_live(t->t))
            return true;
    }
    return s->s->stopped_with_stack;
}

/* True if a service of @stack other than @except has a claim on the source of @m, which may be NULL. One that this deploy has
 * removed still counts, because the claims follow the services only when it has written them all. */
static bool has_other_writer(const struct view *v, const char *stack, const Swarm__V1__Mount *m,
                             const struct view_service *except)
{
    const Swarm__V1__StackClaims *all = claims_stored(v, stack);

    for (size_t i = 0; m != nullptr && i < all->n_claims; i++) {
        const Swarm__V1__StackClaim *c = all->claims[i];

        if (c->state == CLAIM_STATE(MOUNTED) && c->mount != nullptr &&
            strcmp(c->mount->source, m->source) == 0 &&
            view_service_by_name(v, c->service) != except)
            return true;
    }
    return false;
}

/* True if @s may be meant to replace @absent, which this deploy does not write. A job ends by itself, so it holds only
 * another job. A service that a restored revision keeps has run beside the others. A project removes what has left its file,
 * so a service that it keeps is in an inactive profile. That matters only if it runs, and has had the data to itself. */
static bool may_hold(const struct view *v, const Swarm__V1__Service *s,
                     const struct view_service *absent)
{
    const char *stack = stack_name_of(s->spec->annotations);
    const Swarm__V1__Stack *record = stack != nullptr ? stack_find(v, stack) : nullptr;
    const Swarm__V1__StackAttempt *a =
        record != nullptr && record->attempt->phase == STACK_PHASE(APPLYING) ? record->attempt
                                                                             : nullptr;

    if (a != nullptr && (a->kind == STACK_KIND(ROLLBACK) || a->is_withdrawn))
        return false;
    if (a != nullptr && a->is_project)
        return !mode_is_job(absent->s->spec) && runs_after_deploy(absent) &&
               !has_other_writer(v, stack, shared_mount_find(s->spec, absent->s->spec), absent);
    return !mode_is_job(absent->s->spec) || mode_is_job(s->spec);
}

static bool is_in_file(const struct view *v, struct rename_file file, const struct view_service *s)
{
    return file.dropped != nullptr ? !rename_is_dropped(v, file.dropped, s->o->key)
                                   : file.deploy != 0 && s->s->deploy == file.deploy;
}

void rename_begin(const struct view *v, Swarm__V1__Service *s, struct rename_file file)
{
    const char *stack = stack_name_of(s->spec->annotations);
    const struct view_service *dropped;

    s->deploy = file.deploy;
    for (const char *rest = file.dropped; (dropped = rename_next_dropped(v, &rest)) != nullptr;) {
        if (may_hold(v, s, dropped))
            add_if_shared(s, dropped);
    }
    if (file.dropped != nullptr || stack == nullptr ||
        view_label(s->spec->annotations, SW_LABEL_STACK_IMAGE) == nullptr ||
        shared_mount_find(s->spec, s->spec) == nullptr)
        return;
    view_each_service(other, v)
    {
        if (stack_owns(stack, other->s->spec->annotations) && !is_in_file(v, file, other) &&
            may_hold(v, s, other))
            add_if_shared(s, other);
    }
}

void rename_continue(const struct view *v, Swarm__V1__Service *s, const Swarm__V1__Service *was,
                     struct rename_file file)
{
    if (file.deploy != 0)
        s->deploy = file.deploy;
    s->n_renamed_from = 0;
    for (size_t i = 0; i < was->n_renamed_from; i++) {
        const struct view_service *old = view_service(v, was->renamed_from[i]);

        /* Once the tasks have been let go, they must not be held again. */
        if (old != nullptr
                ? shared_mount_find(s->spec, old->s->spec) != nullptr && !is_in_file(v, file, old)
                : pb_equal(s->spec->task->placement, was->spec->task->placement))
            add_key(s, was->renamed_from[i]);
    }
}

/* Return: n_renamed_from if @key is absent. */
static size_t position_of(const Swarm__V1__Service *s, uint64_t key)
{
    size_t i = 0;

    while (i < s->n_renamed_from && s->renamed_from[i] != key)
        i++;
    return i;
}

bool rename_waits_for(const Swarm__V1__Service *s, uint64_t key)
{
    return position_of(s, key) < s->n_renamed_from;
}

void rename_end_waits_for(const struct view *v, const struct view_service *s,
                          struct rename_file file, struct txn *x)
{
    const struct sw_list *end = view_list(v, VIEW_SERVICE);

    for (const struct sw_list *l = s->o->link.next; file.deploy != 0 && l != end; l = l->next) {
        const struct view_service *later =
            view_as_service(sw_list_entry(l, struct view_object, link));
        const size_t i = position_of(later->s, s->o->key);
        Swarm__V1__Service *copy;

        if (later->s->deploy != file.deploy || i == later->s->n_renamed_from)
            continue;
        copy = txn_edit_service(x, later);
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
            "waiting until service %s is removed, which is no longer in the stack file or its "
            "active profiles and writes to %s: deploy with --prune. To let "
            "both write there, put it back into the file or select its profile, and run "
            "\"swarm stack deploy\"",
            old->s->spec->annotations->name, place);
        return true;
    }
    return false;
}
