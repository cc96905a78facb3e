/* SPDX-License-Identifier: Apache-2.0
 * refs.c - what services refer to: networks, secrets, configs.
 *
 * Requests are checked when they come in; two of them may be under way at once (a service that
 * uses a secret, the removal of that secret). Whichever is applied second is refused here, alike on
 * every manager. A reference that stood in the service already, or in the specification that it may
 * be rolled back to, is not asked about again: control loops must be able to write a service
 * whatever has happened. */
#include "manager/view/each.h"
#include "manager/view/revision.h"
#include "manager/view/update/attempt.h"
#include "manager/view/view_private.h"

static const Swarm__V1__TaskSpec *task_of(const Swarm__V1__ServiceSpec *s)
{
    return s != NULL ? s->task : NULL;
}

static bool uses(const Swarm__V1__TaskSpec *t, enum view_kind kind, uint64_t key)
{
    const Swarm__V1__ContainerSpec *c = t != NULL ? t->container : NULL;

    for (size_t i = 0; t != NULL && kind == VIEW_NETWORK && i < t->n_networks; i++) {
        if (t->networks[i]->network == key)
            return true;
    }
    for (size_t i = 0; c != NULL && kind == VIEW_SECRET && i < c->n_secrets; i++) {
        if (c->secrets[i]->key == key)
            return true;
    }
    for (size_t i = 0; c != NULL && kind == VIEW_CONFIG && i < c->n_configs; i++) {
        if (c->configs[i]->key == key)
            return true;
    }
    return false;
}

static int check_one(const struct view *v, const Swarm__V1__Service *old, enum view_kind kind,
                     uint64_t key, const char *name, struct sw_err *err)
{
    const struct view_object *o = key != 0 ? view_object(v, key) : NULL;

    if (key == 0 || (o != NULL && o->kind == kind) ||
        (old != NULL &&
         (uses(task_of(old->spec), kind, key) || uses(task_of(old->previous_spec), kind, key))))
        return 0;
    return sw_err_set(err, SW_E_NOT_FOUND, "%s %s not found", view_kind_name(kind), name);
}

/* Refuses a new reference to a revision that has just been superseded. Otherwise a service update
 * that races with a rotation would silently stay on the old content. */
static int check_revision(const struct view *v, const Swarm__V1__Service *old,
                          struct revision_ref ref, struct sw_err *err)
{
    const struct view_object *o = view_object(v, ref.key);

    if (o == NULL || ref.number >= revision_held(o) ||
        (old != NULL &&
         (revision_ref_to(task_of(old->spec), ref.key).number == ref.number ||
          revision_ref_to(task_of(old->previous_spec), ref.key).number == ref.number)))
        return 0;
    return sw_err_set(err, SW_E_SEQUENCE, "update out of sequence");
}

static int check_service(const struct view *v, const Swarm__V1__Service *s, struct sw_err *err)
{
    const struct view_object *o = s->meta != NULL ? view_object(v, s->meta->key) : NULL;
    const Swarm__V1__Service *old = o != NULL && o->kind == VIEW_SERVICE ? o->msg : NULL;
    const Swarm__V1__TaskSpec *t = task_of(s->spec);
    const Swarm__V1__ContainerSpec *c = t != NULL ? t->container : NULL;
    int r = 0;

    for (size_t i = 0; r == 0 && t != NULL && i < t->n_networks; i++)
        r = check_one(v, old, VIEW_NETWORK, t->networks[i]->network, t->networks[i]->target, err);
    for (size_t i = 0; r == 0 && c != NULL && i < c->n_secrets; i++)
        r = check_one(v, old, VIEW_SECRET, c->secrets[i]->key, c->secrets[i]->name, err);
    for (size_t i = 0; r == 0 && c != NULL && i < c->n_configs; i++)
        r = check_one(v, old, VIEW_CONFIG, c->configs[i]->key, c->configs[i]->name, err);
    for (size_t i = 0; r == 0 && i < revision_refs(t); i++)
        r = check_revision(v, old, revision_ref_at(t, i), err);
    return r;
}

static int count(struct sw_map *counts, uint64_t key, int delta)
{
    uintptr_t n = (uintptr_t)sw_map_get(counts, key) + (uintptr_t)(intptr_t)delta;

    if (n != 0)
        return sw_map_put(counts, key, (void *)n);
    (void)sw_map_del(counts, key);
    return 0;
}

static int count_revisions(struct view *v, const Swarm__V1__TaskSpec *t, int delta)
{
    int r = 0;

    for (size_t i = 0; r == 0 && i < revision_refs(t); i++) {
        struct revision_ref ref = revision_ref_at(t, i);

        r = count(&v->revision_uses, view_revision_key(ref.key, ref.number), delta);
    }
    return r;
}

int view_count_uses(struct view *v, const Swarm__V1__Service *s, int delta)
{
    const Swarm__V1__TaskSpec *t = task_of(s->spec);
    int r = count_revisions(v, t, delta);

    if (r == 0)
        r = count_revisions(v, task_of(s->previous_spec), delta);
    if (r == 0)
        r = count_revisions(v, task_of(update_attempt_target(s)), delta);
    for (size_t i = 0; r == 0 && t != NULL && i < t->n_networks; i++)
        r = count(&v->uses, t->networks[i]->network, delta);
    for (size_t i = 0; r == 0 && i < revision_refs(t); i++)
        r = count(&v->uses, revision_ref_at(t, i).key, delta);
    return r;
}

static bool deletes(const Swarm__V1__Transaction *txn, uint64_t key)
{
    for (size_t i = 0; i < txn->n_changes; i++) {
        if (txn->changes[i]->action == SWARM__V1__CHANGE__ACTION__DELETE &&
            txn->changes[i]->key == key)
            return true;
    }
    return false;
}

static int check_delete(const struct view *v, const Swarm__V1__Transaction *txn,
                        const struct view_object *o, struct sw_err *err)
{
    if (sw_map_get(&v->uses, o->key) == NULL)
        return 0; /* the services are searched only to name the one that prevents the deletion */
    view_each(s, v, VIEW_SERVICE)
    {
        if (uses(task_of(((const Swarm__V1__Service *)s->msg)->spec), o->kind, o->key) &&
            !deletes(txn, s->key))
            return sw_err_set(err, SW_E_PRECONDITION, "%s %s is in use by service %s",
                              view_kind_name(o->kind), o->id, s->id);
    }
    return 0;
}

int view_check_refs(const struct view *v, const Swarm__V1__Transaction *txn,
                    const Swarm__V1__Change *c, struct sw_err *err)
{
    if (c->action == SWARM__V1__CHANGE__ACTION__DELETE) {
        const struct view_object *o = view_object(v, c->key);

        if (o != NULL &&
            (o->kind == VIEW_NETWORK || o->kind == VIEW_SECRET || o->kind == VIEW_CONFIG))
            return check_delete(v, txn, o, err);
        return 0;
    }
    if (c->object_case == SWARM__V1__CHANGE__OBJECT_SERVICE && c->service != NULL)
        return check_service(v, c->service, err);
    return 0;
}
