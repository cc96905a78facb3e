/* SPDX-License-Identifier: Apache-2.0
 * failure.c - observe what speaks against the withdrawal of a revision that has failed, and store the failure. */
#include <assert.h>
#include <string.h>

#include "manager/stack/downgrade.h"
#include "manager/stack/steps.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/spec_compare.h"
#include "manager/volume/local_volume.h"
#include "manager/volume/record.h"
#include "manager/volume/shared_mount.h"
#include "proto/data_mount.h"
#include "proto/pb.h"

#define TASK(name) SWARM__V1__TASK_STATE__TASK_##name

static const struct view_service *service_of(const struct view *v,
                                             const Swarm__V1__StackService *item)
{
    return item != NULL ? view_service_by_name(v, item->spec->annotations->name) : NULL;
}

static bool is_current(const struct view_task *t)
{
    return spec_is_current(view_task_spec(t, NULL), t->service->s->spec);
}

static bool has_started(const Swarm__V1__Task *t)
{
    return !status_ended(t) && status_state(t) >= TASK(STARTING);
}

/* ---- data ------------------------------------------------------------------------------------ */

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
            (copy != NULL ? copy->has_data : (all.flags[i] & LOCAL_ORDINARY) != 0))
            return true;
    }
    return false;
}

/* Return: what the last good revision runs on the data of @spec, under that name or another; NULL if nothing. */
static const Swarm__V1__ContainerSpec *predecessor(const struct stack_step *x,
                                                   const Swarm__V1__ServiceSpec *spec)
{
    const Swarm__V1__StackManifest *good = stack_manifest(x->view, x->stack, x->stack->good);
    const Swarm__V1__ContainerSpec *sharer = NULL;

    for (size_t i = 0; i < good->n_services + good->n_kept; i++) {
        const Swarm__V1__StackService *old = stack_service_at(x->view, good, i);

        if (old != NULL && strcmp(old->spec->annotations->name, spec->annotations->name) == 0)
            return old->spec->task->container;
        if (old != NULL && shared_mount_find(spec, old->spec) != NULL)
            sharer = old->spec->task->container;
    }
    return sharer;
}

static bool has_changed(const struct stack_step *x, const struct view_service *s)
{
    const Swarm__V1__StackMember *m = stack_member(x->view, s->s);

    return m != NULL && m->pass > x->stack->good_pass;
}

static bool may_convert_data(const struct stack_step *x, const struct view_service *s)
{
    const Swarm__V1__ContainerSpec *now = s->s->spec->task->container, *before = NULL;

    service_each_task(t, s)
    {
        if (!has_started(t->t) || !is_current(t) || !is_on_data(x->view, t))
            continue;
        before = before != NULL ? before : predecessor(x, s->s->spec);
        if (before != NULL && ((status_current_state(t->t) != TASK(RUNNING) && has_changed(x, s)) ||
                               strcmp(before->image, now->image) != 0 ||
                               strcmp(before->image_digest, now->image_digest) != 0))
            return true;
    }
    return false;
}

bool stack_service_has_started(const struct view_service *s)
{
    service_each_task(t, s)
    {
        if (has_started(t->t))
            return true;
    }
    return false;
}

/* ---- the decision ---------------------------------------------------------------------------- */

/* Return: the first service that is a running step if @steps, or else may be converting its data; or NULL. */
static const struct view_service *find_busy(const struct stack_step *x, bool steps)
{
    const Swarm__V1__StackManifest *m = stack_manifest(x->view, x->stack, x->stack->target);

    for (size_t i = 0; i < m->n_services + m->n_kept; i++) {
        const Swarm__V1__StackService *item = stack_service_at(x->view, m, i);
        const struct view_service *s = service_of(x->view, item);

        if (s != NULL &&
            (steps ? item->is_step && stack_service_has_started(s) : may_convert_data(x, s)))
            return s;
    }
    return NULL;
}

/* A revision between the last good one and this may have stayed, and run a newer image.
 * Return: the name of the first service whose data that may have converted; or NULL. */
static const char *find_converted(const struct stack_step *x)
{
    const struct stack_return to = { x->view, x->stack, x->stack->good, .is_withdrawal = true };
    const Swarm__V1__StackManifest *m = stack_manifest(x->view, x->stack, x->stack->good);
    SW_CLEANUP(sw_map_fini) struct sw_map restored = { 0 };

    for (size_t i = 0; i < m->n_services + m->n_kept; i++) {
        const Swarm__V1__StackService *old = stack_service_at(x->view, m, i);

        if (old != nullptr)
            sw_strmap_set(&restored, old->spec->annotations->name, old->spec);
    }
    for (size_t i = 0; i < m->n_services + m->n_kept; i++) {
        const Swarm__V1__StackService *old = stack_service_at(x->view, m, i);
        const char *name = old != nullptr ? old->spec->annotations->name : nullptr;

        if (old == nullptr || stack_runs_once(old, stack_revision(x->stack, x->stack->good)))
            continue;
        if (service_of(x->view, old) != nullptr
                ? stack_find_newer_writer(&to, name, old->spec) != nullptr
                : i < m->n_services &&
                      stack_find_newer_successor(&to, old->spec, &restored, &name) != nullptr)
            return name;
    }
    return nullptr;
}

/* A withdrawal would undo them. */
static bool has_changes_by_hand(const Swarm__V1__Stack *s)
{
    for (size_t i = 0; i < s->n_revisions; i++) {
        if (s->revisions[i]->number > s->good && s->revisions[i]->origin == STACK_ORIGIN(FOUND))
            return true;
    }
    return false;
}

/* The client gives "continue" to a service whose task may exit, because that would otherwise pause its update. */
static bool states_action(const Swarm__V1__ServiceSpec *spec)
{
    const Swarm__V1__UpdateConfig *u = spec->update;
    const Swarm__V1__RestartPolicy *restart = spec->task->restart;

    if (u == NULL || u->failure_action_sent[0] == '\0')
        return false;
    if (u->failure_action == SWARM__V1__UPDATE_CONFIG__FAILURE_ACTION__CONTINUE)
        return restart == NULL || restart->condition == SWARM__V1__RESTART_POLICY__CONDITION__ANY;
    return u->failure_action == SWARM__V1__UPDATE_CONFIG__FAILURE_ACTION__PAUSE;
}

static const char *name_of(const struct view_service *s)
{
    return s != nullptr ? s->s->spec->annotations->name : nullptr;
}

void stack_observe_return(const struct stack_step *x, const struct stack_findings *f,
                          struct stack_observations *o)
{
    const bool is_written = x->stack->attempt->phase != STACK_PHASE(APPLYING);
    const struct view_service *failed =
        is_written ? view_service_by_name(x->view, f->service) : nullptr;

    o->nothing_worked = stack_revision(x->stack, x->stack->good) == nullptr;
    if (o->nothing_worked)
        return;
    o->is_restored =
        (int64_t)view_cluster(x->view)->restored_ns > (int64_t)x->stack->attempt->began_ns;
    o->is_not_caused =
        x->stack->good == x->stack->target || f->is_not_caused || has_changes_by_hand(x->stack) ||
        (failed != nullptr && !has_changed(x, failed) && f->route != STACK_ROUTE_BROKEN);
    o->stated_by = failed != nullptr && states_action(failed->s->spec) ? name_of(failed) : nullptr;
    o->migrating = name_of(find_busy(x, true));
    o->converting = name_of(find_busy(x, false));
    if (o->converting == nullptr)
        o->converting = find_converted(x);
    o->refused = stack_withdrawal_check(x);
}

static Swarm__V1__StackFailure *new_failure(const struct view *v,
                                            const struct stack_findings *found)
{
    Swarm__V1__StackFailure *f = pb_new(&swarm__v1__stack_failure__descriptor);
    const struct view_task *t = view_task(v, found->task);

    pb_set_string(&f->service, found->service);
    pb_set_string(&f->text, found->text);
    if (t == NULL)
        return f;
    pb_set_bytes(&f->task, t->t->meta->id.data, t->t->meta->id.len);
    if (t->t->status != NULL)
        pb_set_string(&f->output, t->t->status->output);
    return f;
}

static void begin_withdrawal(struct stack_step *x)
{
    Swarm__V1__Stack *s = x->stack;
    Swarm__V1__StackAttempt *a = s->attempt;

    stack_note_completed_steps(x->view, stack_manifest(x->view, s, s->target),
                               stack_manifest(x->view, s, s->good), a);
    stack_withdrawal_note_data(x);
    s->target = s->good;
    s->pass++;
    a->is_withdrawn = true;
    a->phase = STACK_PHASE(APPLYING);
    a->n_written = 0;
    a->began_ns = (uint64_t)x->now_ns;
}

void stack_fail(struct stack_step *x, const struct stack_findings *f,
                const struct stack_verdict *verdict)
{
    Swarm__V1__StackAttempt *a = x->stack->attempt;
    Swarm__V1__StackRevision *revision = stack_revision(x->stack, x->stack->target);
    Swarm__V1__StackFailure **failure = a->is_withdrawn ? &a->withdrawal_failure : &a->failure;
    const bool withdraws = verdict->decision == STACK_WITHDRAW;

    assert(withdraws || verdict->decision == STACK_FAIL);
    pb_free(*failure);
    *failure = new_failure(x->view, f);
    (*failure)->hold = verdict->hold;
    if (verdict->held_by != NULL)
        pb_set_string(&(*failure)->held_by, verdict->held_by);
    if (revision != NULL && revision->number != x->stack->good) {
        SW_CLEANUP(sw_free_ptr)
        char *line = sw_asprintf("%s%s%.*s", f->service, f->service[0] != '\0' ? ": " : "",
                                 (int)strcspn(f->text, "\n"), f->text);

        revision->result = withdraws ? STACK_RESULT(WITHDRAWN) : STACK_RESULT(FAILED);
        pb_set_string(&revision->failure, line);
    }
    if (withdraws) {
        begin_withdrawal(x);
        return;
    }
    a->is_unwritten = a->phase == STACK_PHASE(APPLYING);
    a->phase = STACK_PHASE(FAILED);
    a->ended_ns = (uint64_t)x->now_ns;
}
