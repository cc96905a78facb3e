/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/gc/prune_check.h"

#include "agent/image/gc/run.h"
#include "common/base/alloc.h"
#include "common/base/map.h"
#include "common/io/timer.h"
#include "proto/pb.h"

#define BATCH_IMAGES 64u
#define DEADLINE_MS  5000

struct prune_check {
    const struct image_swarm *swarm;
    void (*done)(void *arg);
    void *arg;
    struct sw_timer start;
    struct sw_rpc_stream *call;
    Swarm__V1__ReleaseImagesRequest *all; /* sent in batches */
    size_t n_answered;
    struct sw_map referenced, unreferenced; /* by image ID */
};

static size_t batch_size(const struct prune_check *c)
{
    return SW_MIN(c->all->n_images - c->n_answered, (size_t)BATCH_IMAGES);
}

static void ask_next(void *arg);

static void on_reply(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReleaseImagesReply *reply = NULL;
    struct prune_check *c = arg;
    struct sw_err ignored;

    c->call = NULL;
    if (err != NULL ||
        pb_unpack(&swarm__v1__release_images_reply__descriptor, bytes, len, &reply, &ignored) < 0 ||
        reply->n_removable != batch_size(c)) {
        c->done(c->arg);
        return;
    }
    for (size_t i = 0; i < reply->n_removable; i++) {
        char *id = c->all->images[c->n_answered++]->digests[0];

        sw_strmap_set(reply->removable[i] ? &c->unreferenced : &c->referenced, id, id);
    }
    ask_next(c);
}

static void ask_next(void *arg)
{
    struct prune_check *c = arg;
    Swarm__V1__ReleaseImagesRequest batch = SWARM__V1__RELEASE_IMAGES_REQUEST__INIT;
    const struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_RELEASE_IMAGES,
                                      .deadline_ms = DEADLINE_MS,
                                      .msg = &batch.base,
                                      .done = on_reply,
                                      .arg = c,
                                      .handle = &c->call };
    struct sw_err ignored;

    batch.for_prune = true;
    batch.n_images = batch_size(c);
    if (batch.n_images > 0) {
        batch.images = c->all->images + c->n_answered;
        if (c->swarm->ask_leader(c->swarm->arg, &call, &ignored) == 0)
            return;
    }
    c->call = NULL;
    c->done(c->arg);
}

struct prune_check *prune_check_start(const struct image_swarm *swarm, void (*done)(void *arg),
                                      void *arg)
{
    struct prune_check *c = sw_calloc(1, sizeof(*c));

    *c = (struct prune_check){ .swarm = swarm, .done = done, .arg = arg };
    c->all = pb_new(&swarm__v1__release_images_request__descriptor);
    for (size_t i = 0; i < image_count(swarm->images); i++) {
        const struct image *img = image_at(swarm->images, i);

        if (image_is_step(img) || image_is_used(swarm->images, img))
            continue;
        gc_add_to_batch(c->all, img);
        /* A leader that does not know for_prune would otherwise also look for another copy. */
        c->all->images[c->all->n_images - 1]->in_registry = true;
    }
    sw_timer_init(&c->start, swarm->loop, ask_next, c);
    sw_timer_start(&c->start, 0);
    return c;
}

void prune_check_free(struct prune_check *c)
{
    if (c == NULL)
        return;
    if (c->call != NULL)
        sw_rpc_stream_cancel(c->call);
    sw_timer_fini(&c->start);
    sw_map_fini(&c->referenced);
    sw_map_fini(&c->unreferenced);
    pb_free(c->all);
    sw_free(c);
}

bool prune_check_keeps(const struct prune_check *c, const struct image *img)
{
    return sw_strmap_get(&c->referenced, img->id) != NULL ||
           (img->needed && sw_strmap_get(&c->unreferenced, img->id) == NULL);
}
