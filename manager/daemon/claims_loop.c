/* SPDX-License-Identifier: Apache-2.0
 * claims_loop.c - keeps the claims of each stack in step with its services, whichever client changes those.
 *
 * It always runs, because a stack of Docker's client has no resource that could start it. Its first steps give claims to
 * the stacks of an earlier release or of an old backup. */
#include "common/base/time.h"
#include "manager/daemon/manager_priv.h"
#include "manager/storage/claims/claims.h"
#include "manager/view/each.h"
#include "manager/view/node/release.h"
#include "manager/view/stack/stack.h"
#include "manager/volume/bound_volume.h"

struct claims_loop {
    struct manager *m;
    struct sw_strs due; /* the stacks whose record may be outdated; sorted */
    bool needs_all;     /* so may that of any stack */
};

/* Return: true if the service has a stack. */
static bool note_service(struct claims_loop *l, const Swarm__V1__Service *s)
{
    const char *stack = s != nullptr ? stack_name_of(s->spec->annotations) : nullptr;

    if (stack != nullptr)
        sw_strs_insert(&l->due, stack);
    return stack != nullptr;
}

/* Return: true if a stack is due because the volume or folder @name is gone. */
static bool note_deletion(struct claims_loop *l, const char *name)
{
    resource_each(r, l->m->view, RESOURCE_STACK_CLAIMS)
    {
        if (claims_depend_on(claims_stored(l->m->view, r->name), name))
            sw_strs_insert(&l->due, r->name);
    }
    return l->due.n > 0;
}

static void note_all(struct claims_loop *l)
{
    const struct view *v = l->m->view;

    view_each_service(s, v)(void) note_service(l, s->s);
    resource_each(r, v, RESOURCE_STACK_CLAIMS) sw_strs_insert(&l->due, r->name);
    l->needs_all = false;
}

/* A stack stays due until a step has nothing to write for it. */
static int64_t step(void *arg, struct txn *x)
{
    struct claims_loop *l = arg;
    const struct view *v = l->m->view;
    const Swarm__V1__Stack *stack;
    struct sw_err ignored;

    if (release_check(v, "a claim", &ignored) < 0) {
        sw_strs_fini(&l->due);
        l->needs_all = true;
        return LEADER_LOOP_NEVER;
    }
    if (l->needs_all)
        note_all(l);
    if (l->due.n == 0)
        return LEADER_LOOP_NEVER;
    stack = stack_find(v, l->due.v[l->due.n - 1]);
    /* The end of that phase makes it due again. */
    if (stack == nullptr || stack->attempt->phase != STACK_PHASE(APPLYING))
        claims_update(v, l->due.v[l->due.n - 1], sw_now_ns(), x);
    if (txn_len(x) == 0)
        sw_strs_remove(&l->due, l->due.n - 1);
    return l->due.n > 0 && txn_len(x) == 0 ? 0 : LEADER_LOOP_NEVER;
}

static bool on_service_change(struct claims_loop *l, const Swarm__V1__Service *before,
                              const Swarm__V1__Service *after)
{
    const Swarm__V1__Service *s = after != nullptr ? after : before;
    const char *stack = stack_name_of(s->spec->annotations);

    if (before != nullptr && after != nullptr && before->spec_version == after->spec_version)
        return false;
    if (before != nullptr && after != nullptr && !stack_owns(stack, before->spec->annotations))
        (void)note_service(l, before);
    if (s->spec->task->container->n_mounts > 0 || local_data_any(l->m->view, s, s->spec->task) ||
        claims_stored(l->m->view, stack)->n_claims > 0)
        (void)note_service(l, s);
    return l->due.n > 0;
}

static bool on_change(void *arg, const struct view_change *c)
{
    struct claims_loop *l = arg;
    const Swarm__V1__Resource *stack = resource_changed(c, RESOURCE_STACK);
    const Swarm__V1__Resource *replicated = resource_changed(c, RESOURCE_REPLICATED_VOLUME);
    const Swarm__V1__Volume *volume = c->kind == VIEW_VOLUME ? c->after : nullptr;

    if (c->kind == VIEW_SERVICE)
        return on_service_change(l, c->before, c->after);
    if (stack != nullptr) {
        sw_strs_insert(&l->due, stack->name);
        return true;
    }
    if (volume != nullptr && local_volume_is_paths_name(volume->name) &&
        !bound_volume_is_record(volume->name)) {
        const struct view_service *s = view_service_by_name(l->m->view, volume->name + 1);

        return note_service(l, s != nullptr ? s->s : nullptr);
    }
    if (c->after == nullptr && c->kind == VIEW_VOLUME)
        return note_deletion(l, ((const Swarm__V1__Volume *)c->before)->name);
    if (c->after == nullptr && replicated != nullptr)
        return note_deletion(l, replicated->name);
    return c->kind == VIEW_CLUSTER && l->needs_all;
}

static void start(void *arg)
{
    ((struct claims_loop *)arg)->needs_all = true;
}

static void stop(void *arg)
{
    sw_strs_fini(&((struct claims_loop *)arg)->due);
}

const struct leader_loop_ops claims_loop_ops = {
    .start = start, .stop = stop, .on_change = on_change, .step = step, .free = sw_free
};

void *claims_loop_new(void *manager, struct leader_loop *)
{
    struct claims_loop *l = sw_calloc(1, sizeof(*l));

    l->m = manager;
    return l;
}
