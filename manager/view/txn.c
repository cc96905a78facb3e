/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/txn.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "manager/view/view_private.h"
#include "proto/pb.h"

struct item {
    Swarm__V1__Change *change; /* NULL: taken, or superseded */
    bool mark;                 /* a cut is allowed behind this one */
};

struct txn {
    struct item *items;
    size_t len, cap;
    size_t taken;                /* items before this were handed out */
    struct sw_map edits;         /* key -> index + 1 of the change that holds its new message */
    struct object_task **drafts; /* in order of keys */
    size_t n_drafts;
    uint64_t next_key;
    uint64_t now_ns;
    const struct txn_random *rnd;
};

struct txn *txn_new(uint64_t first_key, int64_t now_ns, const struct txn_random *rnd)
{
    struct txn *x = sw_calloc(1, sizeof(*x));

    x->next_key = first_key;
    x->now_ns = (uint64_t)now_ns;
    x->rnd = rnd;
    return x;
}

struct txn *txn_new_trial(const struct txn *x)
{
    return txn_new(x->next_key, (int64_t)x->now_ns, x->rnd);
}

void txn_free(struct txn *x)
{
    if (x == NULL)
        return;
    for (size_t i = 0; i < x->len; i++)
        pb_free(x->items[i].change);
    sw_free(x->items);
    for (size_t i = 0; i < x->n_drafts; i++)
        sw_free(x->drafts[i]);
    sw_free(x->drafts);
    sw_map_fini(&x->edits);
    sw_free(x);
}

uint64_t txn_next_key(const struct txn *x)
{
    return x->next_key;
}

size_t txn_len(const struct txn *x)
{
    return x->len - x->taken;
}

void txn_mark(struct txn *x)
{
    if (x->len > 0)
        x->items[x->len - 1].mark = true;
}

static Swarm__V1__Change *append(struct txn *x)
{
    Swarm__V1__Change *c;

    sw_array_reserve(x->items, x->len, x->cap);
    c = pb_new(&swarm__v1__change__descriptor);
    x->items[x->len++] = (struct item){ c, false };
    return c;
}

static void fill_meta(struct txn *x, void *msg)
{
    struct any_object {
        ProtobufCMessage base;
        Swarm__V1__Meta *meta;
    } *any = msg;
    uint8_t id[SW_ID_BYTES];

    if (any->meta == NULL)
        any->meta = pb_new(&swarm__v1__meta__descriptor);
    if (any->meta->id.len != SW_ID_BYTES) {
        x->rnd->fill(x->rnd->arg, id, sizeof(id));
        pb_set_bytes(&any->meta->id, id, sizeof(id));
    }
    any->meta->key = x->next_key;
    any->meta->created_ns = x->now_ns;
    any->meta->updated_ns = x->now_ns;
}

uint64_t txn_random_u64(const struct txn *x)
{
    uint64_t number;

    x->rnd->fill(x->rnd->arg, &number, sizeof(number));
    return number;
}

uint64_t txn_create(struct txn *x, enum view_kind kind, void *msg)
{
    Swarm__V1__Change *c = append(x);

    fill_meta(x, msg);
    sw_map_set(&x->edits, x->next_key, (void *)(uintptr_t)x->len);
    c->action = SWARM__V1__CHANGE__ACTION__CREATE;
    view_set_change_object(c, kind, msg);
    return x->next_key++;
}

#define DELETED UINTPTR_MAX /* in txn.edits: no message, the object goes */

static Swarm__V1__Change *pending_edit(const struct txn *x, uint64_t key)
{
    uintptr_t at = (uintptr_t)sw_map_get(&x->edits, key);

    return at != 0 && at != DELETED ? x->items[at - 1].change : NULL;
}

bool txn_is_deleted(const struct txn *x, uint64_t key)
{
    return (uintptr_t)sw_map_get(&x->edits, key) == DELETED;
}

void txn_update(struct txn *x, enum view_kind kind, void *msg)
{
    uint64_t key = view_meta(msg)->key;
    Swarm__V1__Change *c = pending_edit(x, key);

    if (c != NULL) {
        pb_free(c->node);
        c->node = msg;
        return;
    }
    c = append(x);
    sw_map_set(&x->edits, key, (void *)(uintptr_t)x->len);
    c->action = SWARM__V1__CHANGE__ACTION__UPDATE;
    c->expect_version = view_meta(msg)->version;
    view_set_change_object(c, kind, msg);
}

static void *edit(struct txn *x, enum view_kind kind, uint64_t key, const void *stored)
{
    Swarm__V1__Change *c = pending_edit(x, key);
    void *copy;

    if (c != NULL)
        return c->node;
    copy = pb_clone(stored);
    txn_update(x, kind, copy);
    return copy;
}

const void *txn_peek(const struct txn *x, uint64_t key)
{
    const Swarm__V1__Change *c = pending_edit(x, key);

    return c != NULL ? c->node : NULL;
}

const void *txn_current(const struct txn *x, const struct view_object *o)
{
    const void *edited = txn_peek(x, o->key);

    return edited != NULL ? edited : o->msg;
}

void *txn_edit(struct txn *x, const struct view_object *o)
{
    return edit(x, o->kind, o->key, o->msg);
}

Swarm__V1__Task *txn_edit_task(struct txn *x, const struct view_task *t)
{
    return edit(x, VIEW_TASK, t->o->key, t->t);
}

Swarm__V1__Service *txn_edit_service(struct txn *x, const struct view_service *s)
{
    return edit(x, VIEW_SERVICE, s->o->key, s->s);
}

Swarm__V1__Node *txn_edit_node(struct txn *x, const struct view_node *n)
{
    return edit(x, VIEW_NODE, n->o->key, n->n);
}

void txn_task_status(struct txn *x, uint64_t task, Swarm__V1__TaskStatus *status)
{
    Swarm__V1__Change *c = pending_edit(x, task);
    Swarm__V1__TaskStatusChange *sc;

    if (c != NULL && c->object_case == SWARM__V1__CHANGE__OBJECT_TASK) {
        pb_free(c->task->status);
        c->task->status = status;
        return;
    }
    c = append(x);
    sc = pb_new(&swarm__v1__task_status_change__descriptor);
    sc->task = task;
    sc->status = status;
    c->action = SWARM__V1__CHANGE__ACTION__UPDATE;
    c->object_case = SWARM__V1__CHANGE__OBJECT_TASK_STATUS;
    c->task_status = sc;
}

void txn_delete(struct txn *x, enum view_kind kind, const void *stored_msg)
{
    const Swarm__V1__Meta *meta = view_meta(stored_msg);
    uintptr_t at = (uintptr_t)sw_map_get(&x->edits, meta->key);
    Swarm__V1__Change *c;

    (void)kind;
    if (at == DELETED)
        return;
    if (at != 0) { /* an edit of what goes away is moot */
        Swarm__V1__Change *edited = x->items[at - 1].change;

        bool created = edited != NULL && edited->action == SWARM__V1__CHANGE__ACTION__CREATE;

        pb_free(edited);
        x->items[at - 1].change = NULL;
        (void)sw_map_del(&x->edits, meta->key);
        if (created)
            return; /* nobody has ever seen it */
    }
    c = append(x);
    sw_map_set(&x->edits, meta->key, (void *)DELETED);
    c->action = SWARM__V1__CHANGE__ACTION__DELETE;
    c->key = meta->key;
    c->expect_version = meta->version;
}

static bool may_be_draft(const Swarm__V1__Change *c)
{
    return c != NULL && c->action == SWARM__V1__CHANGE__ACTION__CREATE &&
           c->object_case == SWARM__V1__CHANGE__OBJECT_TASK && c->task->node == 0 &&
           c->task->replaces == 0 && !c->task->by_update &&
           c->task->desired != SWARM__V1__TASK_STATE__TASK_READY;
}

void txn_make_drafts(struct txn *x, const struct view *v)
{
    assert(x->drafts == NULL);
    x->drafts = sw_calloc(x->len, sizeof(struct object_task *));
    for (size_t i = 0; i < x->len; i++) {
        const Swarm__V1__Change *c = x->items[i].change;
        struct object_task *d = may_be_draft(c) ? sw_calloc(1, sizeof(*d) + 1) : NULL;

        if (d == NULL)
            continue;
        d->o.kind = VIEW_TASK;
        d->o.key = c->task->meta->key;
        d->o.msg = c->task;
        d->task.o = &d->o;
        d->task.t = c->task;
        d->task.service = view_service(v, c->task->service);
        x->drafts[x->n_drafts++] = d;
    }
}

const struct view_task *txn_draft_at(const struct txn *x, size_t i)
{
    return i < x->n_drafts ? &x->drafts[i]->task : NULL;
}

static int compare_key_with_draft(const void *key, const void *element)
{
    uint64_t a = *(const uint64_t *)key;
    uint64_t b = (*(struct object_task *const *)element)->o.key;

    return (a > b) - (a < b);
}

const struct view_task *txn_draft(const struct txn *x, uint64_t key)
{
    struct object_task *const *d;

    if (x->n_drafts == 0)
        return NULL;
    d = bsearch(&key, x->drafts, x->n_drafts, sizeof(struct object_task *), compare_key_with_draft);
    return d != NULL ? &(*d)->task : NULL;
}

/* Where the next transaction ends: behind the last mark within the limits, or, when one group is
 * larger than they are, behind that group. */
static size_t find_cut(const struct txn *x)
{
    size_t bytes = 0;
    size_t changes = 0;
    size_t cut = x->taken;

    for (size_t i = x->taken; i < x->len; i++) {
        if (x->items[i].change != NULL) {
            bytes += protobuf_c_message_get_packed_size(&x->items[i].change->base) + 8;
            changes++;
        }
        if ((changes > TXN_MAX_CHANGES || bytes > TXN_MAX_BYTES) && cut > x->taken)
            return cut;
        if (x->items[i].mark)
            cut = i + 1;
    }
    if (changes > TXN_MAX_CHANGES || bytes > TXN_MAX_BYTES)
        return cut > x->taken ? cut : x->len;
    return x->len;
}

int txn_take(struct txn *x, Swarm__V1__Transaction **out)
{
    Swarm__V1__Transaction *t;
    size_t cut;
    size_t n = 0;

    while (x->taken < x->len && x->items[x->taken].change == NULL)
        x->taken++;
    if (x->taken == x->len)
        return 1;
    cut = find_cut(x);
    t = pb_new(&swarm__v1__transaction__descriptor);
    t->changes = sw_calloc(cut - x->taken, sizeof(*t->changes));
    for (size_t i = x->taken; i < cut; i++) {
        if (x->items[i].change != NULL)
            t->changes[n++] = x->items[i].change;
        x->items[i].change = NULL;
    }
    t->n_changes = n;
    t->now_ns = x->now_ns;
    x->rnd->fill(x->rnd->arg, &t->request_id, sizeof(t->request_id));
    x->taken = cut;
    *out = t;
    return 0;
}
