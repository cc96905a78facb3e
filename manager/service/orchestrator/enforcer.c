/* SPDX-License-Identifier: Apache-2.0
 * enforcer.c - tasks that their node no longer fits are rejected; restart.c then acts.
 *
 * Constraints are looked at with each evaluation of a slot, resources of a node when it changes.
 * A task is judged by its service's current constraints, except when it waits for an update: then
 * by its own, since the update will replace it in its turn and a paused one must not be overtaken.
 */
#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "manager/service/orchestrator/step.h"
#include "manager/service/scheduler/volume_drain.h"
#include "manager/view/each.h"
#include "manager/view/exclusive.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"

struct room { /* what the node has left for the tasks not looked at yet */
    int64_t cpu, mem;
    Swarm__V1__GenericResource **offered;
    size_t n_offered;
    int64_t *generic; /* per offered one */
};

static bool take_generic(struct room *r, const Swarm__V1__GenericResource *g)
{
    for (size_t i = 0; i < r->n_offered; i++) {
        int64_t want = g->value[0] != '\0' ? 1 : g->count;

        if (strcmp(r->offered[i]->kind, g->kind) != 0 ||
            strcmp(r->offered[i]->value, g->value) != 0)
            continue;
        if (r->generic[i] < want)
            return false;
        r->generic[i] -= want;
        return true;
    }
    return false;
}

static bool own_constraints_hold(const struct view_node *vn, const Swarm__V1__TaskSpec *spec)
{
    SW_CLEANUP(constraint_fini) struct constraint_set set = { NULL, 0 };
    const Swarm__V1__Placement *p = spec != NULL ? spec->placement : NULL;
    struct sw_err err;

    return p == NULL || (constraint_parse(p->constraints, p->n_constraints, &set, &err) == 0 &&
                         constraint_match(&set, vn->n));
}

static bool is_judged(const Swarm__V1__Task *t)
{
    return task_is_live(t) && status_state(t) >= SWARM__V1__TASK_STATE__TASK_ASSIGNED;
}

bool enforce_constraints(struct orch_step *x, struct svc *s, const struct entry *e)
{
    const struct view_node *vn = e->vt->node;

    if (vn == NULL || !is_judged(e->t) || !node_is_active(vn->n))
        return true;
    if (svc_is_global(s))
        return true; /* follow their constraints by themselves: global.c */
    if (e->clean ? !s->constraints_bad && constraint_match(&s->constraints, vn->n)
                 : own_constraints_hold(vn, view_task_spec(e->vt, NULL)))
        return true;
    return volume_drain_keeps_task(x->view, e->vt);
}

static bool may_have_local_data(const Swarm__V1__Task *t)
{
    return t->status->data != NULL || (t->volume != NULL && t->volume->n_claims > 0);
}

bool enforce_is_gradual(const struct svc *s, const struct entry *e)
{
    const Swarm__V1__TaskSpec *spec = view_task_spec(e->vt, NULL);
    const Swarm__V1__ContainerSpec *c = spec != NULL ? spec->container : NULL;

    if (s->mode == SVC_REPLICATED && update_config(s)->parallelism != 0 &&
        s->msg->spec->replicated->replicas > update_config(s)->parallelism)
        return true;
    /* Only a task that is stopped reports whether it has written. Until it is READY, its image may have a VOLUME. */
    if ((s->mode == SVC_REPLICATED || s->mode == SVC_JOB) &&
        (may_have_local_data(e->t) || (e->t->desired > SWARM__V1__TASK_STATE__TASK_READY &&
                                       status_state(e->t) < SWARM__V1__TASK_STATE__TASK_READY)))
        return true;
    /* The data may be on a file server, where the replacement would be a second writer. */
    for (size_t i = 0; s->mode == SVC_REPLICATED && c != NULL && i < c->n_mounts; i++) {
        if (!c->mounts[i]->read_only && c->mounts[i]->source[0] != '\0')
            return true;
    }
    return update_start_first(s) || exclusive_service(s->msg);
}

static bool fits(const struct view_task *vt, struct room *r)
{
    const Swarm__V1__TaskSpec *spec = view_task_spec(vt, NULL);
    const Swarm__V1__Resources *want =
        spec != NULL && spec->resources != NULL ? spec->resources->reservations : NULL;

    if (want != NULL) {
        if ((want->nano_cpus > 0 && want->nano_cpus > r->cpu) ||
            (want->memory_bytes > 0 && want->memory_bytes > r->mem))
            return false;
        r->cpu -= want->nano_cpus;
        r->mem -= want->memory_bytes;
    }
    for (size_t i = 0; i < vt->t->n_assigned_generic; i++) {
        if (!take_generic(r, vt->t->assigned_generic[i]))
            return false;
    }
    return true;
}

/* No later status of the task's node is accepted, so nothing can show that it has not written. */
static void assume_written(Swarm__V1__Task *t, const Swarm__V1__ContainerSpec *c)
{
    Swarm__V1__TaskData *data = t->status->data;

    if (!may_have_local_data(t))
        return;
    if (data == NULL)
        data = t->status->data = pb_new(&swarm__v1__task_data__descriptor);
    for (size_t i = 0; i < data->n_image_volumes; i++)
        pb_add(&data->n_written, &data->written, sw_strdup(data->image_volumes[i]));
    for (size_t i = 0; i < c->n_mounts; i++) {
        if (!c->mounts[i]->read_only)
            pb_add(&data->n_written, &data->written, sw_strdup(c->mounts[i]->target));
    }
}

void enforce_reject(struct orch_step *x, struct entry *e)
{
    const Swarm__V1__TaskSpec *spec = view_task_spec(e->vt, NULL);
    Swarm__V1__Task *t = txn_edit_task(x->txn, e->vt);

    status_write(t, SWARM__V1__TASK_STATE__TASK_REJECTED, x->now_ns,
                 "task rejected by constraint enforcer",
                 "assigned node no longer meets constraints");
    if (t->desired >= SWARM__V1__TASK_STATE__TASK_RUNNING && spec != NULL &&
        spec->container != NULL && e->vt->node != NULL && !node_is_down(e->vt->node->n))
        assume_written(t, spec->container);
    e->t = t;
}

static void room_init(struct room *r, const struct view_node *vn)
{
    const Swarm__V1__Resources *have =
        vn->n->description != NULL ? vn->n->description->resources : NULL;

    memset(r, 0, sizeof(*r));
    if (have == NULL)
        return;
    r->cpu = have->nano_cpus;
    r->mem = have->memory_bytes;
    r->offered = have->generic;
    r->n_offered = have->n_generic;
    r->generic = sw_calloc(have->n_generic + 1, sizeof(*r->generic));
    for (size_t i = 0; i < have->n_generic; i++)
        r->generic[i] = have->generic[i]->value[0] != '\0' ? 1 : have->generic[i]->count;
}

void enforce(struct orch_step *x, const struct view_node *vn)
{
    struct room room;

    if (!node_is_active(vn->n))
        return;
    room_init(&room, vn);
    node_each_task(vt, vn)
    {
        struct entry e = { .vt = vt, .t = txn_current(x->txn, vt->o) };
        struct slot *slot = cache_slot_of(x->o, vt->t);

        if (e.t->in_place && e.t->desired == SWARM__V1__TASK_STATE__TASK_READY)
            continue; /* it shares the reservation of the task that it replaces */
        if (txn_is_deleted(x->txn, vt->o->key) || !is_judged(e.t) || fits(vt, &room))
            continue;
        enforce_reject(x, &e);
        if (slot != NULL)
            cache_dirty_slot(x->o, slot); /* replaced in the same round */
        txn_mark(x->txn);
    }
    sw_free(room.generic);
}
