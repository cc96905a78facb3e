/* SPDX-License-Identifier: Apache-2.0
 * origin.c - what a task keeps of a service that is removed. */
#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "manager/view/revision.h"
#include "manager/view/status.h"
#include "manager/view/view.h"
#include "proto/pb.h"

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

static int copy(void *out, const void *msg)
{
    if (msg == NULL)
        return 0;
    *(void **)out = pb_clone(msg);
    return *(void **)out != NULL ? 0 : -ENOMEM;
}

static Swarm__V1__TaskOrigin *origin_of(const struct view_task *t)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TaskOrigin *o = pb_new(&swarm__v1__task_origin__descriptor);
    const Swarm__V1__EndpointSpec *endpoint = NULL;
    const Swarm__V1__TaskSpec *spec = view_task_spec(t, &endpoint);
    const Swarm__V1__Meta *meta = t->service->s->meta;

    if (o == NULL || pb_set_bytes(&o->service_id, meta->id.data, meta->id.len) < 0 ||
        copy(&o->annotations, view_task_service(t)) < 0 || copy(&o->spec, spec) < 0 ||
        copy(&o->endpoint, endpoint) < 0)
        return NULL;
    return sw_steal(o);
}

/* What this transaction writes of a task already; what was added here, before @from, is of others.
 * Return: NULL: nothing, or it deletes it. */
static Swarm__V1__Task *written(const Swarm__V1__Transaction *txn, size_t from, uint64_t task)
{
    for (size_t i = from; i < txn->n_changes; i++) {
        enum view_kind kind;
        void *msg;

        if (view_change_object(txn->changes[i], &kind, &msg) && kind == VIEW_TASK &&
            view_meta(msg)->key == task)
            return msg;
    }
    return NULL;
}

static Swarm__V1__Change *update_of(const struct view_task *t)
{
    Swarm__V1__Change *c = pb_new(&swarm__v1__change__descriptor);
    Swarm__V1__Task *task = c != NULL ? pb_clone(t->t) : NULL;

    if (task == NULL) {
        pb_free(c);
        return NULL;
    }
    c->action = SWARM__V1__CHANGE__ACTION__UPDATE;
    c->object_case = SWARM__V1__CHANGE__OBJECT_TASK;
    c->task = task;
    return c;
}

/* In front of all others, so that a status of the same transaction is applied behind it. */
static int leave(Swarm__V1__Transaction *txn, size_t *at, const struct view_task *t)
{
    Swarm__V1__Task *task = written(txn, *at, t->o->key);

    if (task == NULL) {
        Swarm__V1__Change *c = update_of(t);

        if (c == NULL || pb_add(&txn->n_changes, &txn->changes, c) < 0) {
            pb_free(c);
            return -ENOMEM;
        }
        memmove(&txn->changes[*at + 1], &txn->changes[*at],
                (txn->n_changes - 1 - *at) * sizeof(*txn->changes));
        txn->changes[(*at)++] = c;
        task = c->task;
    }
    pb_free(task->origin);
    task->origin = origin_of(t);
    return task->origin != NULL ? 0 : -ENOMEM;
}

int view_expand(const struct view *v, Swarm__V1__Transaction *txn)
{
    size_t front = 0;

    for (size_t i = 0; i < txn->n_changes; i++) {
        struct view_service *s;
        size_t before = txn->n_changes;

        if (revision_expand(v, txn->changes[i]) < 0)
            return -ENOMEM;
        if (txn->changes[i]->action != SWARM__V1__CHANGE__ACTION__DELETE)
            continue;
        s = view_service(v, txn->changes[i]->key);
        if (s == NULL)
            continue;
        sw_list_each(l, &s->tasks)
        {
            const struct view_task *t = sw_list_entry(l, struct view_task, of_service);

            /* An ended one is deleted next, and there may be many of them. */
            if (!status_ended(t->t) && leave(txn, &front, t) < 0)
                return -ENOMEM;
        }
        i += txn->n_changes - before; /* the deletion moved back */
    }
    return 0;
}

bool view_task_is_away(const struct view_task *t)
{
    return t->node != NULL && t->node->n->status != NULL &&
           t->node->n->status->state == SWARM__V1__NODE_STATE__NODE_DOWN;
}
