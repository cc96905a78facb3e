/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/barrier.h"

#include "common/base/alloc.h"
#include "common/io/turn.h"
#include "manager/api/api_priv.h"

/* One round of heartbeats may confirm thousands of requests. */
#define HANDLERS_PER_TURN 16

struct held {
    struct sw_list link;
    struct api_barrier *b;    /* NULL after api_barrier_free() */
    struct http_request *req; /* NULL once the client or the barrier is gone */
    bool decided;             /* consensus has called back */
    int status;
};

struct api_barrier {
    struct api *a;
    struct sw_list waiting;
    struct sw_list decided;
    struct sw_turn turn;
    const struct http_request *confirmed; /* whose handler is running */
};

/* Return: the request. An entry that consensus still refers to is freed by on_decided(). */
static struct http_request *release(struct held *h)
{
    struct http_request *req = sw_steal(h->req);

    http_on_close(req, NULL, NULL);
    sw_list_del(&h->link);
    h->b = NULL;
    if (h->decided)
        sw_free(h);
    return req;
}

static void on_client_gone(struct http_request *req, void *arg)
{
    (void)req;
    http_abort(release(arg));
}

static void on_decided(void *arg, int status, uint64_t index, int result)
{
    struct held *h = arg;

    (void)index;
    (void)result;
    if (h->req == NULL) {
        sw_free(h);
        return;
    }
    h->decided = true;
    h->status = status;
    sw_list_del(&h->link);
    sw_list_push_back(&h->b->decided, &h->link);
    sw_turn_ask(&h->b->turn);
}

static void on_turn(void *arg)
{
    struct api_barrier *b = arg;

    for (unsigned i = 0; i < HANDLERS_PER_TURN && !sw_list_empty(&b->decided); i++) {
        struct held *h = sw_list_entry(b->decided.next, struct held, link);
        int status = h->status;
        struct http_request *req = release(h);
        struct sw_err err;

        if (status != 0) {
            (void)sw_err_set(&err, SW_E_NO_LEADER, "%s", API_NO_LEADER_TEXT);
            api_put_off(b->a, req, &err);
            continue;
        }
        b->confirmed = req;
        http_again(req);
        b->confirmed = NULL;
    }
    if (!sw_list_empty(&b->decided))
        sw_turn_ask(&b->turn);
}

bool api_barrier_pass(struct api_barrier *b, struct http_request *req)
{
    const struct api_options *o = &b->a->o;
    struct sw_err err;
    struct held *h;
    int r;

    if (b->confirmed == req || o->read_barrier == NULL)
        return true;
    h = sw_calloc(1, sizeof(*h));
    r = o->read_barrier(o->arg, on_decided, h, &err);
    if (r != 0) {
        sw_free(h);
        if (r < 0)
            api_put_off(b->a, req, &err);
        return r == CONSENSUS_READ_NOW;
    }
    h->b = b;
    h->req = req;
    sw_list_push_back(&b->waiting, &h->link);
    http_on_close(req, on_client_gone, h);
    return false;
}

struct api_barrier *api_barrier_new(struct api *a)
{
    struct api_barrier *b = sw_calloc(1, sizeof(*b));

    sw_turn_init(&b->turn, a->o.loop, on_turn, b);
    b->a = a;
    sw_list_init(&b->waiting);
    sw_list_init(&b->decided);
    return b;
}

void api_barrier_free(struct api_barrier *b)
{
    struct sw_err err;

    if (b == NULL)
        return;
    (void)sw_err_set(&err, SW_E_UNAVAILABLE, "this manager is stopping");
    sw_list_each_safe(l, &b->waiting)
        api_put_off(b->a, release(sw_list_entry(l, struct held, link)), &err);
    sw_list_each_safe(l, &b->decided)
        api_put_off(b->a, release(sw_list_entry(l, struct held, link)), &err);
    sw_turn_fini(&b->turn);
    sw_free(b);
}
