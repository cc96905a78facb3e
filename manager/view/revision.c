/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/revision.h"

#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/view_private.h"
#include "proto/pb.h"

struct revision_fields revision_fields(enum view_kind kind, void *msg)
{
    Swarm__V1__Secret *s = msg;
    Swarm__V1__Config *c = msg;

    if (kind == VIEW_SECRET)
        return (struct revision_fields){ &s->spec->annotations, &s->spec->data,
                                         &s->spec->templating, &s->lineage };
    return (struct revision_fields){ &c->spec->annotations, &c->spec->data, &c->spec->templating,
                                     &c->lineage };
}

static const Swarm__V1__Lineage *lineage_of(enum view_kind kind, const void *msg)
{
    if (kind == VIEW_SECRET)
        return ((const Swarm__V1__Secret *)msg)->lineage;
    return kind == VIEW_CONFIG ? ((const Swarm__V1__Config *)msg)->lineage : NULL;
}

uint64_t revision_held(const struct view_object *o)
{
    const Swarm__V1__Lineage *l = lineage_of(o->kind, o->msg);

    return l != NULL ? l->revision : 1;
}

uint64_t revision_owner(enum view_kind kind, const void *msg)
{
    const Swarm__V1__Lineage *l = lineage_of(kind, msg);

    return l != NULL ? l->of : 0;
}

const struct view_object *revision_find(const struct view *v, uint64_t key, uint64_t number)
{
    const struct view_object *newest = view_object(v, key);
    struct sorted_position at = sorted_seek(&v->revisions, key);
    const struct sorted_entry *e;

    if (newest == NULL || revision_held(newest) == number)
        return newest;
    while ((e = sorted_next(&v->revisions, &at)) != NULL && e->key == key) {
        const struct view_object *o = e->value;

        if (o->kind == newest->kind && revision_held(o) == number)
            return o;
    }
    return NULL;
}

/* ---- references ------------------------------------------------------------------------------ */

size_t revision_refs(const Swarm__V1__TaskSpec *t)
{
    return t != NULL && t->container != NULL ? t->container->n_secrets + t->container->n_configs
                                             : 0;
}

static struct revision_ref ref_of(uint64_t key, Swarm__V1__Revision **r)
{
    return (struct revision_ref){ key, *r != NULL ? (*r)->number : 1, r };
}

struct revision_ref revision_ref_at(const Swarm__V1__TaskSpec *t, size_t i)
{
    const Swarm__V1__ContainerSpec *c = t->container;

    if (i < c->n_secrets)
        return ref_of(c->secrets[i]->key, &c->secrets[i]->revision);
    i -= c->n_secrets;
    return ref_of(c->configs[i]->key, &c->configs[i]->revision);
}

struct revision_ref revision_ref_to(const Swarm__V1__TaskSpec *t, uint64_t key)
{
    for (size_t i = 0; i < revision_refs(t); i++) {
        if (revision_ref_at(t, i).key == key)
            return revision_ref_at(t, i);
    }
    return (struct revision_ref){ 0 };
}

/* ---- earlier revisions ----------------------------------------------------------------------- */

static bool spec_uses(const Swarm__V1__TaskSpec *t, const struct view_object *kept)
{
    return revision_ref_to(t, revision_owner(kept->kind, kept->msg)).number == revision_held(kept);
}

static bool has_wanted_task(const struct view_service *s, uint64_t spec_version)
{
    service_each_task(task, s)
    {
        const Swarm__V1__Task *t = task->t;

        if (t->spec_version == spec_version && task_is_live(t))
            return true;
    }
    return false;
}

static bool older_tasks_use(const struct view_service *vs, const struct view_object *kept)
{
    const Swarm__V1__Service *s = vs->s;

    for (size_t i = 0; i < s->n_history; i++) {
        if (spec_uses(s->history[i]->task, kept) &&
            has_wanted_task(vs, s->history[i]->spec_version))
            return true;
    }
    return false;
}

static bool is_used(const struct view *v, const struct view_object *kept)
{
    uint64_t owner = revision_owner(kept->kind, kept->msg);

    if (view_object(v, owner) == NULL)
        return false;
    if (sw_map_get(&v->revision_uses, view_revision_key(owner, revision_held(kept))) != NULL)
        return true;
    view_each_service(s, v)
    {
        if (older_tasks_use(s, kept))
            return true;
    }
    return false;
}

void revision_sweep(const struct view *v, struct txn *x)
{
    struct sorted_position at = sorted_seek(&v->revisions, 0);
    const struct sorted_entry *e;

    while ((e = sorted_next(&v->revisions, &at)) != NULL) {
        const struct view_object *o = e->value;

        if (!is_used(v, o)) {
            txn_delete(x, o->kind, o->msg);
            txn_mark(x);
        }
    }
}

void revision_expand(const struct view *v, Swarm__V1__Change *c)
{
    const struct view_object *owner;
    struct revision_fields from, to;
    enum view_kind kind;
    void *msg;

    if (c->action != SWARM__V1__CHANGE__ACTION__CREATE || !view_change_object(c, &kind, &msg) ||
        revision_owner(kind, msg) == 0)
        return;
    owner = view_object(v, revision_owner(kind, msg));
    if (owner == NULL || owner->kind != kind)
        return;
    from = revision_fields(kind, owner->msg);
    to = revision_fields(kind, msg);
    pb_set_bytes(to.data, from.data->data, from.data->len);
    pb_set_string(to.templating, *from.templating);
}
