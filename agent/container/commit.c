/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/commit.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/container/changes.h"
#include "agent/container/copy.h"
#include "agent/image/image.h"
#include "agent/image/unpack/unpack.h"
#include "common/base/alloc.h"
#include "common/io/file.h"
#include "common/io/work.h"

#define SCAN_MS 60000 /* the scan reads every directory of the layer */

struct commit {
    struct uv_loop_s *loop;
    struct unpackers *unpackers;
    struct sw_work *scan;
    struct copy *copy;
    struct image_op *op;
    struct commit_events events;
    char image[IMAGE_DIGEST_LEN + 1];
};

void commit_cancel(struct commit *k)
{
    if (k->scan != NULL)
        sw_work_abandon(k->scan);
    if (k->copy != NULL)
        copy_cancel(k->copy);
    if (k->op != NULL)
        image_op_cancel(k->op);
    sw_free(k);
}

static void fail(struct commit *k, const struct sw_err *err)
{
    const struct commit_events events = k->events;

    commit_cancel(k);
    events.done(events.arg, NULL, err);
}

/* ---- into the store -------------------------------------------------------------------------- */

static void on_packed(void *arg, const void *p, size_t len)
{
    struct commit *k = arg;

    if (image_input(k->op, p, len) > IMAGE_INPUT_HIGH)
        copy_pause(k->copy, true);
}

static void on_all_packed(void *arg, const struct sw_err *err)
{
    struct commit *k = arg;

    k->copy = NULL;
    if (err != NULL) {
        fail(k, err);
        return;
    }
    image_input_end(k->op);
    if (k->events.packed != NULL)
        k->events.packed(k->events.arg);
}

static void on_line(const char *id, void *arg)
{
    struct commit *k = arg;

    (void)snprintf(k->image, sizeof(k->image), "%s", id);
}

static void on_drain(void *arg)
{
    struct commit *k = arg;

    if (k->copy != NULL)
        copy_pause(k->copy, false);
}

static void on_stored(const struct sw_err *err, void *arg)
{
    struct commit *k = arg;
    struct commit last = *k;

    k->op = NULL;
    if (err != NULL) {
        fail(k, err);
        return;
    }
    commit_cancel(k);
    last.events.done(last.events.arg, last.image, NULL);
}

/* ---- the layer ------------------------------------------------------------------------------- */

struct layer {
    char *path;
    int dir, opaque;
};

static void layer_free(void *data)
{
    struct layer *l = data;

    sw_close_ptr(&l->dir);
    sw_close_ptr(&l->opaque);
    sw_free(l->path);
    sw_free(l);
}

static int open_layer(void *data, struct sw_err *err)
{
    struct layer *l = data;
    int r = sw_dir_make(l->path, 0755, err); /* it may never have been started */

    if (r < 0)
        return r;
    l->dir = open(l->path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (l->dir < 0)
        return sw_err_errno(err, errno, "open a container's layer");
    l->opaque = changes_opaque(l->dir, err);
    return l->opaque < 0 ? l->opaque : 0;
}

static void on_layer(void *arg, void *data, const struct sw_err *err)
{
    const struct copy_events ev = { .data = on_packed, .done = on_all_packed, .arg = arg };
    struct layer *l = data;
    struct commit *k = arg;
    struct copy_options o = { .loop = k->loop, .unpackers = k->unpackers, .flags = UNPACK_DIFF };
    struct sw_err local;

    k->scan = NULL;
    if (err != NULL) {
        fail(k, err);
        return;
    }
    o.dir = sw_steal_fd(&l->dir);
    o.root = sw_steal_fd(&l->opaque);
    if (copy_start(&k->copy, &o, &ev, &local) < 0)
        fail(k, &local);
}

int commit_layer(struct commit *k, const char *upper, struct sw_err *err)
{
    struct layer *l = sw_calloc(1, sizeof(*l));
    const struct sw_work_ops job = { .work = open_layer,
                                     .done = on_layer,
                                     .free = layer_free,
                                     .data = l,
                                     .arg = k,
                                     .deadline_ms = SCAN_MS,
                                     .what = "read a container's layer" };
    int r;

    *l = (struct layer){ sw_strdup(upper), -1, -1 };
    r = sw_work_start(&k->scan, k->loop, &job, err);
    if (r < 0)
        layer_free(l);
    return r;
}

int commit_start(struct commit **out, struct uv_loop_s *loop, struct image_store *images,
                 const struct image_import *what, const struct commit_events *events,
                 struct sw_err *err)
{
    static const struct image_op_cb cb = { on_line, on_drain, on_stored };
    struct commit *k = sw_calloc(1, sizeof(*k));

    *k = (struct commit){ .loop = loop, .unpackers = image_unpackers(images), .events = *events };
    if (image_import(images, &k->op, what, &cb, k, err) < 0) {
        sw_free(k);
        return err->code;
    }
    *out = k;
    return 0;
}
