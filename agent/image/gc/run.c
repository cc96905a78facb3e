/* SPDX-License-Identifier: Apache-2.0
 * run.c - ask the leader about the candidates, and remove those that it allows.
 *
 *   STARTING --> ASKING --reply: remove, next batch--> ASKING ... --> WRITING --index written--> end
 *
 * Containers and users keep working while a request is under way, so each image is checked again
 * when the reply arrives. Several runs may therefore overlap. */
#include "agent/image/gc/run.h"

#include <stdlib.h>
#include <string.h>

#include "agent/image/store.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/timer.h"
#include "common/log/log.h"
#include "proto/pb.h"
#include "swarm/v1/disk.pb-c.h"

#define BATCH_IMAGES 64u
#define DEADLINE_MS  10000

struct candidate {
    char id[IMAGE_DIGEST_LEN + 1];
    int64_t used_ns;
};

struct image_gc_run {
    struct sw_list link;
    const struct image_gc_options *o;
    struct gc_goal goal; /* goal.done is NULL after a cancel while WRITING */
    struct sw_timer start;
    struct sw_rpc_stream *call; /* set while ASKING */
    bool writing;
    Swarm__V1__ReleaseImagesRequest *batch;
    struct image_gc_result result;
    struct sw_err err;
    size_t next; /* the first candidate that has not been in a batch */
    size_t n_candidates;
    struct candidate candidates[];
};

/* A build that never had a tag here is one that its user refers to by its ID. */
static bool is_superseded(const struct image *img)
{
    return img->deployed_in != 0 && !img->needed && img->names.n == 0 &&
           (img->automatic || img->tagged_ns != 0) &&
           (!img->awaits_deploy ||
            img->used_ns <= sw_now_ns() - IMAGE_GC_DEPLOY_WAIT_S * SW_NS_PER_S);
}

bool gc_is_candidate(const struct image_store *s, const struct image *img,
                     const struct gc_goal *goal)
{
    return (img->automatic || (img->result && img->names.n == 0 && !goal->only_fetched)) &&
           (!goal->only_superseded || is_superseded(img)) && img->used_ns <= goal->used_before_ns &&
           !image_is_used(s, img);
}

static struct image *find_candidate(const struct image_gc_run *run, const char *id)
{
    const struct image_store *s = run->o->swarm->images;
    struct image *img = store_by_id(s, id);

    return img != NULL && gc_is_candidate(s, img, &run->goal) ? img : NULL;
}

/* ---- ending ---- */

static void run_free(struct image_gc_run *run)
{
    sw_list_del(&run->link);
    sw_timer_fini(&run->start);
    pb_free(run->batch);
    sw_free(run);
}

static void on_written(const struct sw_err *err, void *arg)
{
    struct image_gc_run *run = arg;

    if (err != NULL && run->err.code == 0)
        run->err = *err;
    if (run->goal.done != NULL)
        run->goal.done(run->goal.arg, &run->result, run->err.code != 0 ? &run->err : NULL);
    run_free(run);
}

static void finish(struct image_gc_run *run)
{
    run->writing = run->result.images > 0;
    if (run->writing)
        store_commit(run->o->swarm->images, on_written, run);
    else
        on_written(NULL, run);
}

void image_gc_cancel(struct image_gc_run *run)
{
    if (run == NULL)
        return;
    run->goal.done = NULL;
    if (run->call != NULL)
        sw_rpc_stream_cancel(run->call);
    if (!run->writing)
        run_free(run);
}

void gc_run_stop_all(struct sw_list *runs, const struct sw_err *why)
{
    sw_list_each_safe(l, runs)
    {
        struct image_gc_run *run = sw_list_entry(l, struct image_gc_run, link);

        if (run->writing)
            continue;
        if (run->call != NULL)
            sw_rpc_stream_cancel(sw_steal(run->call));
        sw_timer_stop(&run->start);
        run->err = *why;
        finish(run);
    }
}

/* ---- removing ---- */

static bool has_layer(const struct image *img, size_t n_layers, const char *digest)
{
    for (size_t i = 0; i < n_layers; i++)
        if (strcmp(img->layers[i].digest, digest) == 0)
            return true;
    return false;
}

static uint64_t exclusive_bytes(const struct image_store *s, const struct image *img)
{
    uint64_t bytes = 0;

    for (size_t i = 0; i < img->n_layers; i++) {
        const struct image_layer *layer = &img->layers[i];
        bool shared = has_layer(img, i, layer->digest);

        for (size_t k = 0; k < s->n_images && !shared; k++)
            shared = s->images[k] != img &&
                     has_layer(s->images[k], s->images[k]->n_layers, layer->digest);
        bytes += shared ? 0 : image_layer_stored_bytes(layer);
    }
    return bytes;
}

/* An image that has gained a name or a digest since the request was fetched again for a task, and
 * the leader has not checked that reference. */
static int remove_image(struct image_gc_run *run, const Swarm__V1__UnusedImage *asked,
                        uint64_t state_id)
{
    struct image_store *s = run->o->swarm->images;
    const char *id = asked->digests[0];
    const struct image *img = find_candidate(run, id);
    struct image_removed removed;
    uint64_t bytes;

    if (img == NULL || img->names.n > asked->n_names || img->digests.n >= asked->n_digests)
        return 0;
    if (run->goal.only_superseded && img->deployed_in != state_id)
        return 0;
    bytes = exclusive_bytes(s, img);
    if (image_remove(s, id, true, &removed, NULL, NULL, &run->err) < 0)
        return run->err.code;
    log_info("unused image removed image=%s name=%s bytes=%llu", id,
             removed.untagged.n > 0 ? removed.untagged.v[0] : "", (unsigned long long)bytes);
    image_removed_fini(&removed);
    run->result.images++;
    run->result.bytes += bytes;
    return 0;
}

static int apply_reply(struct image_gc_run *run, const uint8_t *bytes, size_t len)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReleaseImagesReply *reply = NULL;
    unsigned before = run->result.images;
    int r = pb_unpack(&swarm__v1__release_images_reply__descriptor, bytes, len, &reply, &run->err);

    if (r < 0)
        return r;
    if (reply->n_removable != run->batch->n_images)
        return sw_err_set(&run->err, SW_E_PROTOCOL, "the leader's reply does not fit the request");
    for (size_t i = 0; r == 0 && i < reply->n_removable && run->result.bytes < run->goal.bytes; i++)
        if (reply->removable[i])
            r = remove_image(run, run->batch->images[i], reply->state_id);
    if (run->result.images > before)
        run->o->on_removed(run->o->arg);
    return r;
}

/* ---- asking ---- */

void gc_add_to_batch(Swarm__V1__ReleaseImagesRequest *batch, const struct image *img)
{
    Swarm__V1__UnusedImage *m = pb_new(&swarm__v1__unused_image__descriptor);

    pb_add(&batch->n_images, &batch->images, m);
    /* A tag that came from a peer may exist in no registry, even if the image does. */
    m->in_registry = img->names.n > 0 ? img->pulled : image_is_in_registry(img);
    /* A push may give a build another digest than the one that services have. */
    m->in_registry = m->in_registry && !img->result;
    m->untagged_build = img->names.n == 0 && image_is_built(img);
    pb_set_string(&m->manifest, img->manifest);
    pb_add(&m->n_digests, &m->digests, sw_strdup(img->id));
    for (size_t i = 0; i < img->digests.n; i++) {
        const char *at = strchr(img->digests.v[i], '@');

        pb_add(&m->n_digests, &m->digests, sw_strdup(at != NULL ? at + 1 : img->digests.v[i]));
    }
    for (size_t i = 0; i < img->names.n; i++)
        pb_add(&m->n_names, &m->names, sw_strdup(img->names.v[i]));
}

static void fill_batch(struct image_gc_run *run)
{
    pb_free(run->batch);
    run->batch = pb_new(&swarm__v1__release_images_request__descriptor);
    run->batch->by_user = run->goal.by_user;
    run->batch->superseded = run->goal.only_superseded;
    while (run->next < run->n_candidates && run->batch->n_images < BATCH_IMAGES) {
        const struct image *img = find_candidate(run, run->candidates[run->next++].id);

        if (img != NULL)
            gc_add_to_batch(run->batch, img);
    }
}

static void ask_next(void *arg);

static void on_reply(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    struct image_gc_run *run = arg;

    run->call = NULL;
    if (err != NULL) {
        run->err = *err;
        (void)sw_err_wrap(&run->err, "ask the leader which images are in use");
    }
    if (err != NULL || apply_reply(run, bytes, len) < 0 || run->result.bytes >= run->goal.bytes)
        finish(run);
    else
        ask_next(run);
}

static void ask_next(void *arg)
{
    struct image_gc_run *run = arg;
    const struct image_swarm *swarm = run->o->swarm;
    struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_RELEASE_IMAGES,
                                .deadline_ms = DEADLINE_MS,
                                .done = on_reply,
                                .arg = run,
                                .handle = &run->call };
    struct sw_err err;

    fill_batch(run);
    if (run->batch->n_images == 0) {
        finish(run);
        return;
    }
    call.msg = &run->batch->base;
    if (swarm->ask_leader(swarm->arg, &call, &err) < 0)
        on_reply(NULL, 0, &err, run);
}

static int by_last_use(const void *left, const void *right)
{
    const struct candidate *a = left;
    const struct candidate *b = right;

    return a->used_ns != b->used_ns ? (a->used_ns < b->used_ns ? -1 : 1) : strcmp(a->id, b->id);
}

struct image_gc_run *gc_run_start(const struct image_gc_options *o, struct sw_list *runs,
                                  const struct gc_goal *goal)
{
    const struct image_store *s = o->swarm->images;
    struct image_gc_run *run = sw_calloc(1, sizeof(*run) + s->n_images * sizeof(struct candidate));

    sw_timer_init(&run->start, o->swarm->loop, ask_next, run);
    sw_list_push_back(runs, &run->link);
    run->o = o;
    run->goal = *goal;
    for (size_t i = 0; i < s->n_images; i++) {
        struct candidate *c = &run->candidates[run->n_candidates];

        if (!gc_is_candidate(s, s->images[i], goal))
            continue;
        memcpy(c->id, s->images[i]->id, sizeof(c->id));
        c->used_ns = s->images[i]->used_ns;
        run->n_candidates++;
    }
    qsort(run->candidates, run->n_candidates, sizeof(struct candidate), by_last_use);
    sw_timer_start(&run->start, 0);
    return run;
}
