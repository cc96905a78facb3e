/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/session/task_receiver.h"

#include <assert.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/macro.h"
#include "proto/pb.h"

enum { REMOVALS, STOPS, OTHERS, QUEUES };

struct task_common {
    size_t refs;
    size_t bytes;
    Swarm__V1__AssignedTask *fields;
};

static void common_unref(struct task_common *c)
{
    if (c == NULL || --c->refs > 0)
        return;
    pb_free(c->fields);
    sw_free(c);
}

static void item_fini(struct task_item *item)
{
    pb_free(item->task);
    common_unref(item->common);
}

static void clear_queues(struct task_receiver *r)
{
    for (size_t i = 0; i < QUEUES; i++) {
        struct task_queue *q = &r->queues[i];

        while (q->next < q->n)
            item_fini(&q->items[q->next++]);
        sw_free(q->items);
        *q = (struct task_queue){ 0 };
    }
    r->complete = false;
    r->state = TASKS_IDLE;
}

void task_receiver_reset(struct task_receiver *r)
{
    struct task_common *c;

    clear_queues(r);
    for (size_t it = 0; (c = sw_map_next(&r->common, &it)) != NULL;)
        common_unref(c);
    sw_map_fini(&r->common);
}

/* ---- pieces ---------------------------------------------------------------------------------- */

static void enqueue(struct task_queue *q, struct task_item item)
{
    sw_array_reserve(q->items, q->n, q->cap);
    q->items[q->n++] = item;
}

static int take_common(struct task_receiver *r, Swarm__V1__AssignedTask **fields)
{
    struct task_common *c;

    if (sw_map_get(&r->common, (*fields)->key) != NULL)
        return SW_E_PROTOCOL;
    c = sw_malloc(sizeof(*c));
    sw_map_set(&r->common, (*fields)->key, c);
    c->refs = 1;
    c->bytes = protobuf_c_message_get_packed_size(&(*fields)->base);
    c->fields = sw_steal(*fields);
    return 0;
}

static int take_task(struct task_receiver *r, Swarm__V1__AssignedTask **task)
{
    struct task_item item = { .key = (*task)->key, .task = *task };
    bool stops = item.task->desired >= SWARM__V1__TASK_STATE__TASK_SHUTDOWN;

    if (item.task->common != 0) {
        item.common = sw_map_get(&r->common, item.task->common);
        if (item.common == NULL)
            return SW_E_PROTOCOL;
    }
    enqueue(&r->queues[stops ? STOPS : OTHERS], item);
    if (item.common != NULL)
        item.common->refs++;
    *task = NULL;
    return 0;
}

int task_receiver_take(struct task_receiver *r, Swarm__V1__Assignments *a, struct sw_err *err)
{
    int e = a->complete && r->state != TASKS_IDLE ? SW_E_PROTOCOL : 0;

    assert(r->state != TASKS_READY);
    for (size_t i = 0; e == 0 && i < a->n_common; i++)
        e = take_common(r, &a->common[i]);
    for (size_t i = 0; e == 0 && i < a->n_tasks; i++)
        e = take_task(r, &a->tasks[i]);
    if (e < 0)
        return sw_err_set(err, e, "the leader sent an invalid assignment");
    for (size_t i = 0; i < a->n_removed; i++)
        enqueue(&r->queues[REMOVALS], (struct task_item){ .key = a->removed[i] });
    for (size_t i = 0; i < a->n_common_gone; i++)
        common_unref(sw_map_del(&r->common, a->common_gone[i]));
    r->complete |= a->complete;
    r->state = a->more ? TASKS_RECEIVING : TASKS_READY;
    return 0;
}

/* ---- slices ---------------------------------------------------------------------------------- */

bool task_receiver_has_slice(const struct task_receiver *r)
{
    return r->state == TASKS_READY;
}

static size_t waiting(const struct task_receiver *r, size_t queue)
{
    return r->queues[queue].n - r->queues[queue].next;
}

/* Return: the size of the task with its specification. */
static size_t add_to_slice(struct task_slice *s, struct task_item item)
{
    Swarm__V1__Assignments *a = &s->assignments;
    Swarm__V1__AssignedTask *t = &s->tasks[a->n_tasks];

    s->items[s->n_items++] = item;
    if (item.task == NULL) {
        s->removed[a->n_removed++] = item.key;
        return 0;
    }
    s->pointers[a->n_tasks++] = t;
    *t = *item.task;
    if (item.common == NULL)
        return protobuf_c_message_get_packed_size(&t->base);
    t->common = 0;
    t->spec = item.common->fields->spec;
    t->service_id = item.common->fields->service_id;
    t->service_name = item.common->fields->service_name;
    t->n_service_labels = item.common->fields->n_service_labels;
    t->service_labels = item.common->fields->service_labels;
    return item.common->bytes;
}

static void list_kept(const struct task_receiver *r, Swarm__V1__Assignments *a)
{
    a->kept = sw_calloc(waiting(r, STOPS) + waiting(r, OTHERS) + 1, sizeof(*a->kept));
    for (size_t i = STOPS; i <= OTHERS; i++) {
        for (size_t k = r->queues[i].next; k < r->queues[i].n; k++)
            a->kept[a->n_kept++] = r->queues[i].items[k].key;
    }
}

void task_receiver_slice(struct task_receiver *r, struct task_slice *out)
{
    Swarm__V1__Assignments *a = &out->assignments;
    size_t bytes = 0;

    swarm__v1__assignments__init(a);
    a->tasks = out->pointers;
    a->removed = out->removed;
    out->n_items = 0;
    for (size_t i = 0; i < QUEUES; i++) {
        struct task_queue *q = &r->queues[i];

        while (q->next < q->n && out->n_items < TASK_SLICE_MAX && bytes < TASK_SLICE_BYTES)
            bytes += add_to_slice(out, q->items[q->next++]);
    }
    a->complete = r->complete;
    r->complete = false;
    if (a->complete)
        list_kept(r, a);
    if (waiting(r, REMOVALS) + waiting(r, STOPS) + waiting(r, OTHERS) == 0)
        clear_queues(r);
}

void task_slice_fini(struct task_slice *slice)
{
    while (slice->n_items > 0)
        item_fini(&slice->items[--slice->n_items]);
    sw_free(sw_steal(slice->assignments.kept));
}
