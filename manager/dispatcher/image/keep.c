/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/image/keep.h"

#include "common/base/alloc.h"
#include "common/io/timer.h"
#include "manager/dispatcher/image/release.h"
#include "manager/dispatcher/session.h"
#include "proto/pb.h"

#define CALLS_MAX   32 /* first attempts at a time */
#define DEADLINE_MS 10000
#define RETRY_MS    10000

struct keep_calls {
    struct dispatcher *d;
    struct inventory *inv;
    struct sw_timer *step;
    struct sw_map by_node; /* one call for each node, so that its requests arrive in order */
    size_t n_failed;       /* of those calls */
};

struct call {
    struct keep_calls *all;
    uint64_t node;
    Swarm__V1__KeepImagesRequest *message;
    struct node_request request;
    bool failed;   /* its first attempt */
    bool outdated; /* the node needs another request after this one */
};

static void call_free(struct call *c)
{
    node_request_cancel(&c->request);
    c->all->n_failed -= c->failed;
    (void)sw_map_del(&c->all->by_node, c->node);
    pb_free(c->message);
    sw_free(c);
}

static void on_reply(void *arg, const void *message, const struct sw_err *err)
{
    const Swarm__V1__KeepImagesReply *reply = message;
    struct call *c = arg;
    struct inventory *inv = c->all->inv;
    struct inventory_node *node = sw_map_get(&inv->nodes, c->node);
    bool valid = err == NULL && reply->n_origins == c->message->n_images;

    for (size_t i = 0; valid && i < reply->n_origins; i++)
        inventory_set_origin(inv, c->message->images[i]->reference, reply->origins[i]);
    if (!sw_timer_is_running(c->all->step))
        sw_timer_start(c->all->step, 1);
    if (node != NULL && !valid && !c->outdated && inventory_can_tell(node)) {
        c->all->n_failed += !c->failed;
        c->failed = node->postponed = true;
        node_request_retry(&c->request, RETRY_MS);
        return;
    }
    if (node != NULL)
        node->postponed = false;
    if (node != NULL && c->outdated)
        inventory_mark_outdated(inv, node);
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

static void call_start(struct keep_calls *all, const struct inventory_node *node)
{
    struct call *c = sw_calloc(1, sizeof(*c));
    struct node_request_options o = { .conns = &all->d->conns,
                                      .node = node->key,
                                      .method = SWARM__V1__METHOD__METHOD_KEEP_IMAGES,
                                      .deadline_ms = DEADLINE_MS,
                                      .reply_type = &swarm__v1__keep_images_reply__descriptor,
                                      .done = on_reply,
                                      .arg = c };

    *c = (struct call){ .all = all, .node = node->key, .message = request_for(node) };
    sw_map_set(&all->by_node, node->key, c);
    c->message->state_id = release_state_id(all->d->view);
    o.message = c->message;
    node_request_start(&c->request, &o);
}

void keep_calls_step(struct keep_calls *all)
{
    struct sw_list *l;

    while (all->by_node.len - all->n_failed < CALLS_MAX &&
           (l = sw_list_pop_front(&all->inv->outdated)) != NULL) {
        struct inventory_node *node = sw_list_entry(l, struct inventory_node, outdated);
        struct call *earlier = sw_map_get(&all->by_node, node->key);

        if (earlier != NULL && node_request_in_flight(&earlier->request)) {
            earlier->outdated = true;
            continue;
        }
        if (earlier != NULL)
            call_free(earlier);
        call_start(all, node);
    }
}

struct keep_calls *keep_calls_new(struct dispatcher *d, struct inventory *inv,
                                  struct sw_timer *step)
{
    struct keep_calls *all = sw_calloc(1, sizeof(*all));

    *all = (struct keep_calls){ .d = d, .inv = inv, .step = step };
    return all;
}

void keep_calls_free(struct keep_calls *all)
{
    struct call *c;

    if (all == NULL)
        return;
    for (size_t it = 0; (c = sw_map_next(&all->by_node, &it)) != NULL;)
        call_free(c);
    sw_map_fini(&all->by_node);
    sw_free(all);
}
