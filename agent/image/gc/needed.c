/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/gc/needed.h"

#include "agent/image/gc/run.h"
#include "agent/image/store.h"
#include "common/base/alloc.h"
#include "common/base/map.h"
#include "proto/pb.h"

#define DISK_PERCENT_MAX 95u /* applies if the threshold is higher */
#define DISK_PER_BLOB    3   /* a layer is stored as its blob and unpacked, and may be compressed */

/* ---- METHOD_KEEP_IMAGES ---- */

/* Return: whether @img has changed. */
static bool mark_deployed(struct image *img, uint64_t state_id)
{
    if (!image_is_built(img) || state_id == 0 ||
        (img->deployed_in == state_id && !img->awaits_deploy))
        return false;
    img->deployed_in = state_id;
    img->awaits_deploy = false;
    return true;
}

static void set_needed(struct image_store *s, const struct sw_map *by_id, uint64_t state_id)
{
    bool changed = false;

    for (size_t i = 0; i < s->n_images; i++) {
        struct image *img = s->images[i];
        bool needed = sw_strmap_get(by_id, img->id) != NULL;

        if (img->needed && !needed && img->deployed_in != 0)
            image_touch(s, img->id);
        if ((needed && mark_deployed(img, state_id)) || needed != img->needed)
            changed = true;
        img->needed = needed;
    }
    /* If the write fails, the marks stay in memory and the next write includes them. */
    if (changed)
        store_commit(s, NULL, NULL);
}

void image_on_keep_call(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__KeepImagesRequest *req = NULL;
    SW_CLEANUP(sw_map_fini) struct sw_map by_id = { 0 };
    Swarm__V1__KeepImagesReply reply = SWARM__V1__KEEP_IMAGES_REPLY__INIT;
    struct sw_err err;
    const struct image_gc_options *o = gc_options(arg, &err);

    if (o == NULL ||
        pb_unpack(&swarm__v1__keep_images_request__descriptor, bytes, len, &req, &err) < 0) {
        sw_rpc_stream_fail(s, &err);
        return;
    }
    reply.n_origins = req->n_images;
    reply.origins = sw_calloc(req->n_images + 1, sizeof(*reply.origins));
    for (size_t i = 0; i < req->n_images; i++) {
        const Swarm__V1__NeededImage *needed = req->images[i];
        struct image *img = NULL;
        const char *by_name;

        if (store_find(o->swarm->images, needed->reference, &img, &by_name, &err) < 0)
            continue;
        reply.origins[i] =
            !needed->several_repositories && image_can_be_pulled(img, needed->reference)
                ? SWARM__V1__KEEP_IMAGES_REPLY__ORIGIN__REGISTRY
                : SWARM__V1__KEEP_IMAGES_REPLY__ORIGIN__LOCAL;
        sw_strmap_set(&by_id, img->id, img);
    }
    set_needed(o->swarm->images, &by_id, req->state_id);
    sw_rpc_reply_msg(s, &reply.base);
    sw_free(reply.origins);
}

/* ---- METHOD_COPY_IMAGE: ask a holder for the size, check the disk, fetch ---- */

struct copy {
    const struct image_gc *gc;
    const struct image_gc_options *o;
    struct sw_rpc_stream *stream; /* NULL once it is closed */
    Swarm__V1__NeededImage *request;
    Swarm__V1__CopyImageReply reply;
};

/* @err has the code 0 on success. */
static void copy_end(void *arg, const struct sw_err *err)
{
    struct copy *c = arg;

    if (c->stream != NULL) {
        sw_rpc_stream_set_cb(c->stream, NULL, NULL);
        if (err->code == 0)
            sw_rpc_reply_msg(c->stream, &c->reply.base);
        else
            sw_rpc_stream_fail(c->stream, err);
    }
    pb_free(c->request);
    sw_free(c);
}

static void on_stream_closed(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    (void)s;
    (void)err;
    ((struct copy *)arg)->stream = NULL;
}

static int check_disk(const struct copy *c, uint64_t blob_bytes, struct sw_err *err)
{
    unsigned percent = SW_MIN(c->o->threshold_percent, DISK_PERCENT_MAX);
    struct image_disk disk = { 0 };
    uint64_t limit;

    if (image_gc_disk(c->gc, &disk, err) < 0)
        return err->code;
    limit = disk.bytes / 100 * percent;
    if (disk.used_bytes >= limit || blob_bytes > (limit - disk.used_bytes) / DISK_PER_BLOB)
        return sw_err_set(err, SW_E_EXHAUSTED, "the disk would be more than %u %% full", percent);
    return 0;
}

static void on_located(void *arg, const struct image_facts *facts, const char *why)
{
    struct copy *c = arg;
    struct sw_err err = { 0 };

    if (c->request->service != 0) {
        /* Without a holder, the size is not known in advance. */
        if (c->stream != NULL && check_disk(c, facts != NULL ? facts->blob_bytes : 0, &err) == 0) {
            c->o->pull(c->o->arg, c->request->reference, c->request->service, copy_end, c);
            return;
        }
    } else if (facts == NULL) {
        (void)sw_err_set(&err, SW_E_UNAVAILABLE, "%s", why);
    } else if (facts->in_registry && !c->request->known_local) {
        c->reply.in_registry = true;
    } else if (c->stream != NULL && check_disk(c, facts->blob_bytes, &err) == 0) {
        image_locate_and_fetch(c->o->swarm, c->request->reference, NULL, copy_end, c);
        return;
    }
    copy_end(c, &err);
}

void image_on_copy_call(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    static const struct sw_rpc_stream_cb cb = { .on_close = on_stream_closed };
    struct copy *c = sw_calloc(1, sizeof(*c));
    struct sw_err err;

    c->gc = arg;
    c->o = gc_options(c->gc, &err);
    c->stream = s;
    swarm__v1__copy_image_reply__init(&c->reply);
    sw_rpc_stream_set_cb(s, &cb, c);
    if (c->o == NULL ||
        pb_unpack(&swarm__v1__needed_image__descriptor, bytes, len, &c->request, &err) < 0 ||
        image_locate(c->o->swarm, c->request->reference, on_located, c, &err) < 0)
        copy_end(c, &err);
}
