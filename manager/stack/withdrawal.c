/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/stack/withdrawal.h"

#include <assert.h>
#include <string.h>

#include "manager/stack/downgrade.h"
#include "manager/storage/check/check.h"
#include "manager/storage/claims/claims.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/spec_compare.h"
#include "manager/view/stack/migration.h"
#include "manager/volume/local_volume.h"
#include "manager/volume/record.h"
#include "manager/volume/shared_mount.h"
#include "proto/data_mount.h"
#include "proto/pb.h"

#define WRITES(x) SWARM__V1__TASK_STATUS__WRITES__##x

static constexpr size_t LEFT_DATA_MAX = 25; /* names in the record */

static Swarm__V1__StackClaims *new_claims(void)
{
    return pb_new(&swarm__v1__stack_claims__descriptor);
}

/* True if @s had a place for data before the failed request, which @old lacks. */
static bool had_other_data(const struct stack_step *x, const struct view_service *s,
                           const Swarm__V1__ServiceSpec *old)
{
    const Swarm__V1__StackMember *m = stack_member(x->view, s->s);
    const Swarm__V1__ServiceSpec *before =
        m != nullptr && m->pass == x->stack->pass ? s->s->previous_spec : s->s->spec;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__StackClaims *had = new_claims();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__StackClaims *gets = new_claims();

    if (before == nullptr)
        return false;
    claims_add_service(had, x->view, before);
    claims_add_service(gets, x->view, old);
    for (size_t i = 0; i < had->n_claims; i++) {
        const Swarm__V1__StackClaim *c =
            claims_find(gets, nullptr, had->claims[i]->source, CLAIM_STATE(MOUNTED));

        if (c == nullptr || strcmp(c->target, had->claims[i]->target) != 0)
            return true;
    }
    return false;
}

/* @wanted: the names of the good revision's services. */
static void list_dropped(const struct stack_step *x, const struct sw_map *wanted,
                         struct sw_buf *out)
{
    SW_CLEANUP(keys_fini) struct keys all = { 0 };

    stack_list_services(x->view, x->name, &all);
    for (size_t i = 0; i < all.n; i++) {
        const char *name = view_service(x->view, all.v[i])->s->spec->annotations->name;

        if (sw_strmap_get(wanted, name) == nullptr)
            sw_buf_printf(out, "%s%s", out->len > 0 ? "," : "", name);
    }
}

/* Data that only the failed request has had does not count.
 * Return: the name of a service that the checks of data refuse, borrowed from @w; or NULL. */
static const char *check_data(const struct stack_step *x, const struct stack_withdrawal *w)
{
    const size_t most = w->draft.services.n + w->draft.kept.n;
    SW_CLEANUP(sw_free_ptr) Swarm__V1__ServiceSpec **specs = sw_calloc(most + 1, sizeof(void *));
    SW_CLEANUP(sw_free_ptr) struct sw_strs *reasons = sw_calloc(most + 1, sizeof(*reasons));
    SW_CLEANUP(sw_map_fini) struct sw_map wanted = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf dropped = SW_BUF_INIT;
    const Swarm__V1__Stack *stack = x->stack;
    const char *refused = nullptr;
    size_t n = 0;

    /* That revision ran until this request, so only the failed one can have had other data. */
    if (w->held.n == 0 &&
        (w->revision == stack->good ? stack->pass == stack->good_pass + 1
                                    : stack->pass == stack->attempt->base_pass + 1))
        return nullptr;
    for (size_t i = 0; i < most; i++) {
        const Swarm__V1__StackService *item = stack_draft_service_at(&w->draft, i)->service;

        specs[n++] = item->spec;
        sw_strmap_set(&wanted, item->spec->annotations->name, item->spec);
    }
    list_dropped(x, &wanted, &dropped);
    data_refuse(&(struct data_deploy){ .view = x->view,
                                       .specs = specs,
                                       .n_specs = n,
                                       .dropped = sw_buf_str(&dropped),
                                       .prunes = true,
                                       .scope = DATA_DEPLOY_WHOLE },
                reasons);
    for (size_t i = 0; i < n; i++) {
        const char *name = specs[i]->annotations->name;
        const struct view_service *s = view_service_by_name(x->view, name);

        if (refused == nullptr && reasons[i].n > 0 &&
            (s == nullptr || had_other_data(x, s, specs[i])))
            refused = name;
        sw_strs_fini(&reasons[i]);
    }
    return refused;
}

static void note_left_data(const struct stack_step *x, const struct stack_draft *d)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__StackClaims *had = new_claims();
    SW_CLEANUP(pb_free_ptr) Swarm__V1__StackClaims *gets = new_claims();
    SW_CLEANUP(keys_fini) struct keys all = { 0 };
    SW_CLEANUP(sw_strs_fini) struct sw_strs left = { 0 };
    Swarm__V1__StackAttempt *a = x->stack->attempt;

    for (size_t i = 0; i < d->services.n + d->kept.n; i++)
        claims_add_service(gets, x->view, stack_draft_service_at(d, i)->service->spec);
    stack_list_services(x->view, x->name, &all);
    for (size_t i = 0; i < all.n; i++)
        claims_add_service(had, x->view, view_service(x->view, all.v[i])->s->spec);
    for (size_t i = 0; i < had->n_claims && left.n < LEFT_DATA_MAX; i++) {
        const Swarm__V1__StackClaim *c = had->claims[i];
        SW_CLEANUP(sw_free_ptr) char *name = nullptr;
        struct claim_data data;

        if (claims_find(gets, nullptr, c->source, CLAIM_STATE(MOUNTED)) != nullptr ||
            (data = claim_data(x->view, c, 0)).node == 0)
            continue;
        name = source_in_slot(c->source, data.slot);
        sw_strs_insert(&left, name);
    }
    for (size_t i = 0; i < left.n; i++)
        pb_add(&a->n_left_data, &a->left_data, sw_strdup(left.v[i]));
}

/* ---- tasks that write ------------------------------------------------------------------------ */

static bool is_on_data(const struct view *v, const struct view_task *t)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes all = { 0 };
    const Swarm__V1__ContainerSpec *c = t->service->s->spec->task->container;

    for (size_t i = 0; i < c->n_mounts; i++) {
        const Swarm__V1__Mount *m = c->mounts[i];
        const bool is_local =
            data_mount_kind(m) == DATA_MOUNT_NAMED || data_mount_kind(m) == DATA_MOUNT_BIND;

        /* What a driver stores is not known to be unwritten. */
        if (!is_local && shared_mount_needs_one_writer(t->service->s->spec, m))
            return true;
    }
    local_data_of(v, t, &all);
    for (size_t i = 0; i < all.n; i++) {
        const Swarm__V1__VolumeCopy *copy =
            volume_copy_on(volume_record(v, all.names[i]), t->t->node);

        if ((all.flags[i] & LOCAL_WRITABLE) != 0 &&
            (copy != nullptr ? copy->has_data : (all.flags[i] & LOCAL_ORDINARY) != 0))
            return true;
    }
    return false;
}

/* A node reports the writes only while a task starts, and at its end. */
static Swarm__V1__TaskStatus__Writes writes_of(const struct view *v, const struct view_task *t)
{
    if (!local_volume_task_has_run(t->t) ||
        !spec_is_current(view_task_spec(t, nullptr), t->service->s->spec))
        return WRITES(NOTHING);
    if (status_state(t->t) != SWARM__V1__TASK_STATE__TASK_RUNNING && !stack_writes_are_stale(t) &&
        t->t->status->writes != WRITES(UNKNOWN))
        return t->t->status->writes;
    return is_on_data(v, t) ? WRITES(UNKNOWN) : WRITES(NOTHING);
}

/* Its process may run before the leader hears of it. With an error, its node says that it does not. */
static bool is_about_to_run(const struct view *v, const struct view_task *t)
{
    return stack_task_is_under_way(t) && !local_volume_task_has_run(t->t) &&
           t->t->status->err[0] == '\0' &&
           spec_is_current(view_task_spec(t, nullptr), t->service->s->spec) && is_on_data(v, t);
}

static bool write_same_data(const struct local_volumes *a, const struct local_volumes *b)
{
    for (size_t i = 0; i < a->n; i++) {
        for (size_t k = 0; k < b->n; k++) {
            if ((a->flags[i] & b->flags[k] & LOCAL_WRITABLE) != 0 &&
                strcmp(a->names[i], b->names[k]) == 0)
                return true;
        }
    }
    return false;
}

/* The node sees that files change, but not which task changes them. */
static bool has_other_writer(const struct view *v, const struct view_task *t)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes own = { 0 };

    if (t->node == nullptr)
        return false;
    local_data_of(v, t, &own);
    node_each_task(other, t->node)
    {
        SW_CLEANUP(local_volumes_fini) struct local_volumes its = { 0 };

        if (other->service == nullptr ||
            status_state(other->t) != SWARM__V1__TASK_STATE__TASK_RUNNING)
            continue;
        local_data_of(v, other, &its);
        if (write_same_data(&own, &its))
            return true;
    }
    return false;
}

/* A server that answers with errors has finished its start, and may write for each request of its check. */
static void note_writing(const struct view *v, const struct view_service *s,
                         struct stack_withdrawal *w)
{
    service_each_task(t, s)
    {
        const bool is_starting = status_state(t->t) == SWARM__V1__TASK_STATE__TASK_STARTING &&
                                 status_wanted(t->t) && !view_task_is_away(t) &&
                                 status_reason(t->t) != SW_REASON_WRONG_ANSWER;
        const Swarm__V1__TaskStatus__Writes writes =
            is_starting ? writes_of(v, t) : WRITES(NOTHING);

        if (writes == WRITES(ONGOING) || writes == WRITES(UNKNOWN) || is_about_to_run(v, t))
            w->writing = s->s->spec->annotations->name;
        if (writes == WRITES(ONGOING) && w->only_writer == nullptr && !has_other_writer(v, t))
            w->only_writer = s->s->spec->annotations->name;
    }
}

static bool may_have_written(const struct view *v, const struct view_service *s)
{
    service_each_task(t, s)
    {
        if (writes_of(v, t) != WRITES(NOTHING))
            return true;
    }
    return false;
}

/* Return: the service @i of the failed revision, if that has changed it and it does not keep its specification; or NULL. */
static const struct view_service *changed_at(const struct stack_step *x,
                                             const struct stack_withdrawal *w, size_t i)
{
    const Swarm__V1__StackService *item =
        stack_service(x->view, stack_manifest(x->view, x->stack, x->stack->target)->services[i]);
    const struct view_service *s =
        item != nullptr ? view_service_by_name(x->view, item->spec->annotations->name) : nullptr;

    return s != nullptr && stack_has_changed(x->stack, stack_member(x->view, s->s)) &&
                   !sw_strs_has(&w->held, item->spec->annotations->name)
               ? s
               : nullptr;
}

/* ---- the plan -------------------------------------------------------------------------------- */

/* True if @now would share data with a service of @d, which @old has not done. */
static bool gets_second_writer(const struct stack_draft *d, const Swarm__V1__ServiceSpec *old,
                               const Swarm__V1__ServiceSpec *now)
{
    for (size_t i = 0; i < d->services.n; i++) {
        const Swarm__V1__ServiceSpec *other = d->services.v[i]->service->spec;

        if (other != old && shared_mount_find(now, other) != nullptr &&
            shared_mount_find(old, other) == nullptr)
            return true;
    }
    return false;
}

/* A service that was renamed cannot stay beside the others, which know it by its former name. */
static void hold_newer_images(const struct stack_step *x, const char *failed,
                              struct stack_withdrawal *w)
{
    const struct stack_return to = {
        .view = x->view, .stack = x->stack, .revision = w->revision, .failed = failed
    };
    SW_CLEANUP(sw_map_fini) struct sw_map names = { 0 };
    struct stack_draft *d = &w->draft;
    const size_t n = d->services.n + d->kept.n;

    for (size_t i = 0; i < n; i++)
        sw_strmap_set(&names, stack_draft_service_at(d, i)->service->spec->annotations->name, w);
    for (size_t i = 0; i < n && w->converting == nullptr; i++) {
        Swarm__V1__StackItem *item = stack_draft_service_at(d, i);
        const Swarm__V1__ServiceSpec *old = item->service->spec;
        const struct view_service *s = view_service_by_name(x->view, old->annotations->name);
        const char *image, *writer;

        if (stack_runs_once(item->service, stack_revision(x->stack, w->revision)))
            continue;
        if (s == nullptr) {
            if (i < d->services.n &&
                stack_find_newer_successor(&to, old, &names, &writer) != nullptr)
                w->converting = writer;
            continue;
        }
        image = stack_owns(x->name, s->s->spec->annotations)
                    ? stack_find_newer_writer(&to, old->annotations->name, old)
                    : nullptr;
        if (image == nullptr)
            continue;
        if (gets_second_writer(d, old, s->s->spec))
            w->converting = s->s->spec->annotations->name;
        sw_strs_add(&w->held, old->annotations->name);
        sw_strs_add(&w->images, image);
        stack_draft_hold(d, x->view, item, &names);
    }
}

void stack_withdrawal_plan(const struct stack_step *x, const char *failed,
                           struct stack_withdrawal *w)
{
    const Swarm__V1__StackRevision *target = stack_revision(x->stack, x->stack->target);
    struct sw_err ignored;

    w->revision = stack_return_target(x->stack, failed);
    if (w->revision == 0 || target == nullptr ||
        stack_draft_load(&w->draft, x->view, stack_manifest(x->view, x->stack, w->revision),
                         &ignored) < 0) {
        w->revision = 0;
        return;
    }
    hold_newer_images(x, failed, w);
    /* Nothing else would return. */
    if (w->converting == nullptr && w->held.n > 0 &&
        stack_draft_fingerprint(&w->draft) == target->fingerprint)
        w->converting = w->held.v[0];
    for (size_t i = 0; i < stack_manifest(x->view, x->stack, x->stack->target)->n_services; i++) {
        const struct view_service *s = changed_at(x, w, i);

        if (s != nullptr)
            note_writing(x->view, s, w);
    }
    w->refused = check_data(x, w);
}

void stack_withdrawal_fini(struct stack_withdrawal *w)
{
    stack_draft_fini(&w->draft);
    sw_strs_fini(&w->held);
    sw_strs_fini(&w->images);
}

/* ---- the beginning --------------------------------------------------------------------------- */

bool stack_withdrawal_store(struct stack_step *x, struct stack_withdrawal *w)
{
    SW_CLEANUP(stack_writer_fini)
    struct stack_writer writer = { .view = x->view, .stack = x->name, .txn = x->txn };

    if (w->held.n > 0)
        w->manifest = stack_write_draft(&writer, &w->draft);
    return !writer.is_cut;
}

static uint64_t add_revision(struct stack_step *x, const struct stack_withdrawal *w)
{
    Swarm__V1__StackAttempt *a = x->stack->attempt;
    Swarm__V1__StackRevision *r =
        stack_add_revision(x->stack, w->manifest, stack_draft_fingerprint(&w->draft), x->now_ns);
    const Swarm__V1__StackRevision *restored = stack_revision(x->stack, w->revision);

    assert(w->manifest != 0);
    r->origin = STACK_ORIGIN(WITHDRAWAL);
    r->restores = w->revision;
    pb_set_string(&r->author, a->author);
    pb_set_string(&r->commit, restored->commit);
    stack_take_completed(r, restored);
    for (size_t i = 0; i < w->held.n; i++) {
        Swarm__V1__StackHeld *held = pb_new(&swarm__v1__stack_held__descriptor);

        pb_set_string(&held->service, w->held.v[i]);
        pb_set_string(&held->image, w->images.v[i]);
        pb_add(&a->n_held, &a->held, held);
    }
    return r->number;
}

void stack_withdrawal_begin(struct stack_step *x, const struct stack_withdrawal *w)
{
    Swarm__V1__Stack *s = x->stack;
    Swarm__V1__StackAttempt *a = s->attempt;
    const Swarm__V1__StackManifest *failed = stack_manifest(x->view, s, s->target);

    assert(w->revision != 0 && w->converting == nullptr && w->refused == nullptr &&
           !a->is_withdrawn);
    stack_note_completed_steps(x->view, failed, stack_manifest(x->view, s, w->revision), a);
    note_left_data(x, &w->draft);
    for (size_t i = 0; i < failed->n_services && a->n_writers < LEFT_DATA_MAX; i++) {
        const struct view_service *each = changed_at(x, w, i);

        if (each != nullptr && may_have_written(x->view, each))
            pb_add(&a->n_writers, &a->writers, sw_strdup(each->s->spec->annotations->name));
    }
    s->target = w->held.n > 0 ? add_revision(x, w) : w->revision;
    s->pass++;
    a->is_withdrawn = true;
    a->phase = STACK_PHASE(APPLYING);
    a->n_written = 0;
    a->began_ns = (uint64_t)x->now_ns;
}
