/* SPDX-License-Identifier: Apache-2.0
 * origin.c - what a task keeps of a service that is removed.
 *
 * A task refers to its service for its specification. When the service is deleted, each task that
 * has not ended gets a copy, its origin, and a new version. That is part of the format: the log
 * holds only the deletion, and every manager derives the same tasks from it. In memory, tasks with
 * equal origins share one. */
#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "manager/view/predicates.h"
#include "manager/view/revision.h"
#include "manager/view/status.h"
#include "manager/view/view_private.h"
#include "proto/pb.h"

struct shared_origin {
    Swarm__V1__TaskOrigin msg; /* first, so that pb_free() releases the whole allocation */
    size_t refs;
    uint64_t hash;
    size_t len;
    uint8_t encoded[];
};

const Swarm__V1__Annotations *view_task_service(const struct view_task *t)
{
    if (t->service != NULL)
        return view_annotations(VIEW_SERVICE, t->service->s);
    return t->t->origin != NULL ? t->t->origin->annotations : NULL;
}

const char *view_task_service_id(const struct view_task *t, char out[SW_ID_CHARS + 1])
{
    struct sw_id id;

    out[0] = '\0';
    if (t->service != NULL) {
        memcpy(out, t->service->o->id, SW_ID_CHARS + 1);
    } else if (t->t->origin != NULL && t->t->origin->service_id.len == sizeof(id.b)) {
        memcpy(id.b, t->t->origin->service_id.data, sizeof(id.b));
        sw_id_format(&id, out);
    }
    return out;
}

static void *clone_or_null(const void *msg)
{
    return msg != NULL ? pb_clone(msg) : NULL;
}

static Swarm__V1__TaskOrigin *origin_of(const struct view_task *t)
{
    Swarm__V1__TaskOrigin *o = pb_new(&swarm__v1__task_origin__descriptor);
    const Swarm__V1__EndpointSpec *endpoint = NULL;
    const Swarm__V1__TaskSpec *spec = view_task_spec(t, &endpoint);
    const Swarm__V1__Meta *meta = t->service->s->meta;

    pb_set_bytes(&o->service_id, meta->id.data, meta->id.len);
    o->annotations = clone_or_null(view_task_service(t));
    o->spec = clone_or_null(spec);
    o->endpoint = clone_or_null(endpoint);
    return o;
}

static struct shared_origin *shared(Swarm__V1__TaskOrigin *origin)
{
    return sw_container_of(origin, struct shared_origin, msg);
}

int view_share_origin(struct view *v, Swarm__V1__Task *t)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    struct shared_origin *known;
    struct shared_origin *s;
    uint64_t hash;

    if (t->origin == NULL)
        return 0;
    if (pb_pack(t->origin, &b) < 0)
        return -ENOMEM;
    hash = sw_hash_bytes(b.data, b.len);
    known = sw_map_get(&v->origins, hash);
    if (known != NULL && known->len == b.len && memcmp(known->encoded, b.data, b.len) == 0) {
        pb_free(t->origin);
        t->origin = &known->msg;
        known->refs++;
        return 0;
    }
    s = sw_try_malloc(sizeof(*s) + b.len);
    if (s == NULL || sw_map_put(&v->origins, hash, s) < 0) {
        sw_free(s);
        return -ENOMEM;
    }
    *s = (struct shared_origin){ *t->origin, 1, hash, b.len };
    memcpy(s->encoded, b.data, b.len);
    sw_free(t->origin); /* its members have moved */
    t->origin = &s->msg;
    return 0;
}

void view_release_origin(struct view *v, Swarm__V1__Task *t)
{
    struct shared_origin *s = t->origin != NULL ? shared(t->origin) : NULL;

    t->origin = NULL;
    if (s == NULL || --s->refs > 0)
        return;
    if (sw_map_get(&v->origins, s->hash) == s)
        (void)sw_map_del(&v->origins, s->hash);
    pb_free(&s->msg);
}

/* Gives an origin to the tasks of @s that @txn writes. */
static void expand_tasks(const struct view *v, Swarm__V1__Transaction *txn,
                         const struct view_service *s)
{
    for (size_t i = 0; i < txn->n_changes; i++) {
        const Swarm__V1__Change *c = txn->changes[i];
        const struct view_task *t;

        if (c->action == SWARM__V1__CHANGE__ACTION__DELETE ||
            c->object_case != SWARM__V1__CHANGE__OBJECT_TASK)
            continue;
        t = view_task(v, c->task->meta->key);
        if (t == NULL || t->service != s || status_ended(t->t))
            continue;
        pb_free(c->task->origin);
        c->task->origin = origin_of(t);
    }
}

void view_expand(const struct view *v, Swarm__V1__Transaction *txn)
{
    for (size_t i = 0; i < txn->n_changes; i++) {
        Swarm__V1__Change *c = txn->changes[i];
        const struct view_service *s =
            c->action == SWARM__V1__CHANGE__ACTION__DELETE ? view_service(v, c->key) : NULL;

        revision_expand(v, c);
        if (s != NULL)
            expand_tasks(v, txn, s);
    }
}

/* @made: spec version -> the origin that earlier tasks of the same service got. */
static int give_origin(struct view *v, const struct view_task *vt, struct sw_map *made,
                       uint64_t index, uint64_t now_ns)
{
    Swarm__V1__Task *t = vt->o->msg;
    Swarm__V1__Task before = *t;
    Swarm__V1__Meta old_meta = *t->meta;
    struct view_change c = { VIEW_TASK, vt->o->key, &before, t };

    t->origin = sw_map_get(made, t->spec_version);
    if (t->origin != NULL) {
        shared(t->origin)->refs++;
    } else {
        t->origin = origin_of(vt);
        if (view_share_origin(v, t) < 0) {
            pb_free(t->origin);
            t->origin = before.origin;
            return -ENOMEM;
        }
        sw_map_set(made, t->spec_version, t->origin);
    }
    before.meta = &old_meta;
    t->meta->version = index;
    t->meta->updated_ns = now_ns;
    view_notify_change(v, &c);
    view_release_origin(v, &before);
    return 0;
}

static int detach_from_service(struct view *v, struct view_service *s, uint64_t index,
                               uint64_t now_ns, size_t *budget)
{
    SW_CLEANUP(sw_map_fini) struct sw_map made = { 0 };

    s->detaching = true;
    for (; *budget > 0 && s->n_tasks > 0; --*budget) {
        struct view_task *t = sw_list_entry(s->tasks.next, struct view_task, of_service);

        /* A task that has ended is deleted next and needs no specification. */
        if (!status_ended(t->t) && give_origin(v, t, &made, index, now_ns) < 0)
            return -ENOMEM;
        view_cursors_unlink(v, t->o);
        view_link_service(t, NULL);
    }
    return s->n_tasks > 0;
}

static int detach_from_node(struct view *v, struct view_node *n, size_t *budget)
{
    for (; *budget > 0 && n->n_tasks > 0; --*budget) {
        struct view_task *t = sw_list_entry(n->tasks.next, struct view_task, of_node);

        view_cursors_unlink(v, t->o);
        view_link_node(t, NULL);
    }
    return n->n_tasks > 0;
}

int view_detach_tasks(struct view *v, const Swarm__V1__Transaction *txn, uint64_t index, size_t max)
{
    int r = 0;

    for (size_t i = 0; r == 0 && i < txn->n_changes; i++) {
        const Swarm__V1__Change *c = txn->changes[i];
        const struct view_object *o =
            c->action == SWARM__V1__CHANGE__ACTION__DELETE ? sw_map_get(&v->by_key, c->key) : NULL;

        if (o != NULL && o->kind == VIEW_SERVICE)
            r = detach_from_service(v, view_as_service(o), index, txn->now_ns, &max);
        if (o != NULL && o->kind == VIEW_NODE)
            r = detach_from_node(v, view_as_node(o), &max);
    }
    if (r > 0)
        view_notify_commit(v);
    return r;
}

bool view_task_is_away(const struct view_task *t)
{
    return t->node != NULL && node_is_down(t->node->n);
}
