/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/image/keep.h"

#include "common/base/alloc.h"
#include "common/io/timer.h"
#include "manager/dispatcher/session.h"
#include "proto/pb.h"

#define CALLS_MAX   32
#define DEADLINE_MS 10000
#define RETRY_MS    10000

struct keep_calls {
    struct dispatcher *d;
    struct inventory *inv;
    struct sw_timer *step;
    struct sw_timer retry;
    struct sw_map by_node; /* one call for each node, so that its requests arrive in order */
};

struct call {
    struct keep_calls *all;
    uint64_t node;
    struct sw_rpc_stream *stream;
    Swarm__V1__KeepImagesRequest *request;
    bool outdated; /* the node needs another request after this one */
};

static void call_free(struct call *c)
{
    (void)sw_map_del(&c->all->by_node, c->node);
    pb_free(c->request);
    sw_free(c);
}

static void postpone(struct keep_calls *all, struct inventory_node *node)
{
    sw_list_del(&node->outdated);
    sw_list_push_back(&all->inv->postponed, &node->outdated);
    if (!sw_timer_is_running(&all->retry))
        sw_timer_start(&all->retry, RETRY_MS);
}

static void on_retry(void *arg)
{
    struct keep_calls *all = arg;

    sw_list_each_safe(l, &all->inv->postponed)
    {
        inventory_mark_outdated(all->inv, sw_list_entry(l, struct inventory_node, outdated));
    }
    keep_calls_step(all);
}

static void on_reply(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__KeepImagesReply *reply = NULL;
    struct call *c = arg;
    struct inventory *inv = c->all->inv;
    struct inventory_node *node = sw_map_get(&inv->nodes, c->node);
    struct sw_err ignored;
    bool valid =
        err == NULL &&
        pb_unpack(&swarm__v1__keep_images_reply__descriptor, bytes, len, &reply, &ignored) == 0 &&
        reply->n_origins == c->request->n_images;

    for (size_t i = 0; valid && i < reply->n_origins; i++)
        inventory_set_origin(inv, c->request->images[i]->reference, reply->origins[i]);
    if (node != NULL && c->outdated)
        inventory_mark_outdated(inv, node);
    else if (node != NULL && !valid && (err == NULL || err->code != SW_E_UNSUPPORTED))
        postpone(c->all, node);
    if (!sw_timer_is_running(c->all->step))
        sw_timer_start(c->all->step, 1);
    call_free(c);
}

static Swarm__V1__KeepImagesRequest *request_for(const struct inventory_node *node)
{
    Swarm__V1__KeepImagesRequest *request = pb_new(&swarm__v1__keep_images_request__descriptor);

    for (size_t i = 0; i < node->n_listings; i++) {
        const struct inventory_image *image = node->listings[i].image;
        Swarm__V1__NeededImage *needed;

        if (image->n_needs == 0 || node->listings[i].node == NULL)
            continue;
        needed = pb_new(&swarm__v1__needed_image__descriptor);
        pb_set_string(&needed->reference, image->reference);
        needed->several_repositories = image->several_repositories;
        pb_add(&request->n_images, &request->images, needed);
    }
    return request;
}

/* Return: false if the node cannot be called now. */
static bool call_start(struct keep_calls *all, const struct inventory_node *node)
{
    struct sw_rpc_conn *conn = dispatcher_conn(all->d, node->key);
    struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_KEEP_IMAGES,
                                .deadline_ms = DEADLINE_MS,
                                .done = on_reply };
    struct sw_err ignored;
    struct call *c;

    if (conn == NULL)
        return false;
    c = sw_calloc(1, sizeof(*c));
    *c = (struct call){ .all = all, .node = node->key, .request = request_for(node) };
    sw_map_set(&all->by_node, node->key, c);
    call.msg = &c->request->base;
    call.arg = c;
    call.handle = &c->stream;
    if (sw_rpc_call(conn, &call, &ignored) == 0)
        return true;
    call_free(c);
    return false;
}

void keep_calls_step(struct keep_calls *all)
{
    struct sw_list *l;

    while (all->by_node.len < CALLS_MAX && (l = sw_list_pop_front(&all->inv->outdated)) != NULL) {
        struct inventory_node *node = sw_list_entry(l, struct inventory_node, outdated);
        struct call *running = sw_map_get(&all->by_node, node->key);

        if (running != NULL)
            running->outdated = true;
        else if (!call_start(all, node))
            postpone(all, node);
    }
}

struct keep_calls *keep_calls_new(struct dispatcher *d, struct inventory *inv,
                                  struct sw_timer *step)
{
    struct keep_calls *all = sw_calloc(1, sizeof(*all));

    *all = (struct keep_calls){ .d = d, .inv = inv, .step = step };
    sw_timer_init(&all->retry, d->loop, on_retry, all);
    return all;
}

void keep_calls_free(struct keep_calls *all)
{
    struct call *c;

    if (all == NULL)
        return;
    for (size_t it = 0; (c = sw_map_next(&all->by_node, &it)) != NULL;) {
        sw_rpc_stream_cancel(c->stream);
        call_free(c);
    }
    sw_map_fini(&all->by_node);
    sw_timer_fini(&all->retry);
    sw_free(all);
}
