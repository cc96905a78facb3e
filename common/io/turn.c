/* SPDX-License-Identifier: Apache-2.0 */
#include "common/io/turn.h"

#include <assert.h>
#include <errno.h>

#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/list.h"
#include "common/io/turn_queue.h"

struct sw_turn_handle {
    uv_idle_t uv;
    void (*run)(void *arg);
    void *arg;
    struct sw_turn_queue *queue; /* NULL: @uv runs it */
    struct sw_list link;         /* in queue->asked */
};

struct sw_turn_queue {
    uv_idle_t uv;
    struct sw_list asked;
    unsigned gap;  /* turns of the loop that must pass before the next job */
    unsigned refs; /* the owner and the turns that share it */
};

static void on_idle(uv_idle_t *uv)
{
    struct sw_turn_handle *h = uv->data;

    (void)uv_idle_stop(uv);
    h->run(h->arg); /* may end it: nothing may follow */
}

static void on_closed(uv_handle_t *uv)
{
    sw_free(uv->data);
}

void sw_turn_init(struct sw_turn *t, struct uv_loop_s *loop, void (*run)(void *arg), void *arg)
{
    struct sw_turn_handle *h = sw_calloc(1, sizeof(*h));

    (void)uv_idle_init(loop, &h->uv); /* cannot fail */
    h->uv.data = h;
    h->run = run;
    h->arg = arg;
    sw_list_init(&h->link);
    t->handle = h;
}

void sw_turn_fini(struct sw_turn *t)
{
    struct sw_turn_handle *h = t->handle;

    if (h == NULL)
        return;
    t->handle = NULL;
    sw_list_del(&h->link);
    sw_turn_queue_free(h->queue);
    uv_close((uv_handle_t *)&h->uv, on_closed);
}

static void on_queue_idle(uv_idle_t *uv)
{
    struct sw_turn_queue *q = uv->data;
    struct sw_turn_handle *h;

    if (q->gap > 0) {
        q->gap--;
    } else if (sw_list_empty(&q->asked)) {
        (void)uv_idle_stop(uv);
    } else {
        h = sw_list_entry(sw_list_pop_front(&q->asked), struct sw_turn_handle, link);
        q->gap = SW_TURN_QUEUE_GAP;
        h->run(h->arg);
    }
}

void sw_turn_ask(struct sw_turn *t)
{
    struct sw_turn_handle *h = t->handle;

    assert(h != NULL);
    if (h->queue == NULL) {
        (void)uv_idle_start(&h->uv, on_idle);
    } else if (sw_list_empty(&h->link)) {
        sw_list_push_back(&h->queue->asked, &h->link);
        (void)uv_idle_start(&h->queue->uv, on_queue_idle);
    }
}

struct sw_turn_queue *sw_turn_queue_new(struct uv_loop_s *loop)
{
    struct sw_turn_queue *q = sw_calloc(1, sizeof(*q));

    (void)uv_idle_init(loop, &q->uv);
    q->uv.data = q;
    sw_list_init(&q->asked);
    q->refs = 1;
    return q;
}

void sw_turn_queue_free(struct sw_turn_queue *q)
{
    if (q != NULL && --q->refs == 0)
        uv_close((uv_handle_t *)&q->uv, on_closed);
}

void sw_turn_share(struct sw_turn *t, struct sw_turn_queue *q)
{
    assert(t->handle != NULL && t->handle->queue == NULL);
    t->handle->queue = q;
    if (q != NULL)
        q->refs++;
}
