/* SPDX-License-Identifier: Apache-2.0
 * store.c - opening, the index and its writer, closing. */
#include "agent/image/store.h"
#include "agent/image/unpackers.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/image/disk.h"
#include "agent/image/manifest.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "common/io/work.h"
#include "common/log/log.h"

#define INDEX_MAX ((size_t)64 << 20)

struct waiter {
    struct sw_list link;
    image_done *done;
    void *arg;
};

/* ---- images in memory ------------------------------------------------------------------------ */

void image_free(struct image *img)
{
    if (img == NULL)
        return;
    for (size_t i = 0; i < img->n_layers; i++)
        sw_free(img->layers[i].media_type);
    sw_free(img->layers);
    sw_strs_fini(&img->names);
    sw_strs_fini(&img->digests);
    sw_free(img->step);
    sw_free(img->manifest_type);
    sw_free(img->architecture);
    sw_free(img->os);
    sw_free(img);
}

size_t image_count(const struct image_store *s)
{
    return s->n_images;
}

const struct image *image_at(const struct image_store *s, size_t i)
{
    assert(i < s->n_images);
    return s->images[i];
}

uint64_t image_size(const struct image *img)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < img->n_layers; i++)
        sum += img->layers[i].disk_size;
    return sum;
}

uint64_t image_layer_stored_bytes(const struct image_layer *l)
{
    return l->size + l->disk_size;
}

bool image_is_built(const struct image *img)
{
    return img->result || img->peer_built;
}

bool image_is_in_registry(const struct image *img)
{
    return img->pulled || img->peer_pulled;
}

struct image *store_by_id(const struct image_store *s, const char *id)
{
    for (size_t i = 0; i < s->n_images; i++)
        if (strcmp(s->images[i]->id, id) == 0)
            return s->images[i];
    return NULL;
}

struct image *store_add(struct image_store *s, struct image *img)
{
    struct image *have = store_by_id(s, img->id);
    struct image **grown;
    size_t at = 0;

    if (have != NULL) { /* containers may stand on its layers: it stays as it is */
        if (have->step == NULL)
            have->step = sw_steal(img->step);
        image_free(img);
        return have;
    }
    grown = sw_realloc(s->images, (s->n_images + 1) * sizeof(struct image *));
    s->images = grown;
    while (at < s->n_images && grown[at]->created_ns > img->created_ns)
        at++;
    memmove(grown + at + 1, grown + at, (s->n_images - at) * sizeof(struct image *));
    grown[at] = img;
    s->n_images++;
    return img;
}

void store_drop(struct image_store *s, struct image *img)
{
    for (size_t i = 0; i < s->n_images; i++) {
        if (s->images[i] != img)
            continue;
        memmove(s->images + i, s->images + i + 1, (s->n_images - i - 1) * sizeof(struct image *));
        s->n_images--;
        break;
    }
    image_free(img);
    s->sweep_wanted = true;
}

/* ---- opening --------------------------------------------------------------------------------- */

static bool image_is_whole(const struct image_store *s, const struct image *img)
{
    char path[DISK_PATH_MAX];
    bool whole = image_has_blob(s, img->manifest) && image_has_blob(s, img->id);

    for (size_t i = 0; i < img->n_layers && whole; i++) {
        disk_layer_path(s->dir, img->layers[i].digest, path, sizeof(path));
        whole = disk_exists(path);
    }
    return whole;
}

static int read_index(struct image_store *s, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    char path[DISK_PATH_MAX];
    struct image **images = NULL;
    size_t n = 0;
    int r;

    snprintf(path, sizeof(path), "%s/index.json", s->dir);
    r = sw_file_read(path, INDEX_MAX, &text, err);
    if (r == SW_FILE_ABSENT)
        return 0;
    if (r == 0)
        r = index_decode(sw_buf_str(&text), text.len, &images, &n, err);
    if (r < 0)
        return sw_err_wrap(err, "read '%s'", path);
    for (size_t i = 0; i < n; i++) {
        if (image_is_whole(s, images[i])) {
            (void)store_add(s, images[i]);
        } else {
            log_warn("image dropped, a part of it is missing on disk image=%s", images[i]->id);
            image_free(images[i]);
        }
    }
    sw_free(images);
    return r;
}

static int make_folders(const struct image_store *s, struct sw_err *err)
{
    static const char *const names[] = { "blobs/sha256", "layer", "partial", "tmp", "empty" };
    char path[DISK_PATH_MAX];
    int r = 0;

    for (size_t i = 0; i < SW_ARRAY_LEN(names) && r == 0; i++) {
        snprintf(path, sizeof(path), "%s/%s", s->dir, names[i]);
        r = sw_dir_make(path, 0700, err);
    }
    disk_no_layers_path(s->dir, path, sizeof(path));
    return r == 0 ? sw_dir_make(path, 0755, err) : r; /* a container's "/" gets this mode */
}

struct unpackers *image_unpackers(const struct image_store *s)
{
    return s->unpackers;
}

static void store_free(struct image_store *s)
{
    for (size_t i = 0; i < s->n_images; i++)
        image_free(s->images[i]);
    sw_free(s->images);
    store_events_discard(s);
    sw_free(s->saved_text);
    unpackers_free(s->unpackers);
    sw_free(s->dir);
    sw_free(s->program);
    sw_free(s);
}

int image_store_open(struct image_store **out, struct uv_loop_s *loop,
                     const struct image_store_options *opt, struct sw_err *err)
{
    struct image_store *s = sw_calloc(1, sizeof(*s));
    int r;

    s->loop = loop;
    s->opt = *opt;
    s->dir = sw_strdup(opt->dir);
    s->opt.dir = s->dir;
    s->program = sw_strdup(opt->unpack_path);
    s->opt.unpack_path = s->program;
    if (s->opt.limits.archive_bytes == 0)
        s->opt.limits.archive_bytes = (uint64_t)64 << 30;
    if (s->opt.limits.entries == 0)
        s->opt.limits.entries = 2000000;
    if (s->opt.limits.layers == 0)
        s->opt.limits.layers = MANIFEST_LAYERS_MAX;
    sw_list_init(&s->ops);
    sw_list_init(&s->saves);
    sw_list_init(&s->waiters);
    sw_list_init(&s->writers);
    sw_list_init(&s->events);
    r = make_folders(s, err);
    if (r == 0)
        s->unpackers = unpackers_new(loop, s->program);
    if (r == 0)
        r = sweep_tmp(s->dir, err);
    if (r == 0)
        r = read_index(s, err);
    if (r == 0 && (s->saved_text = index_encode(s->images, s->n_images)) == NULL)
        r = sw_err_set(err, -ENOMEM, "out of memory");
    if (r < 0) {
        store_free(s);
        return sw_err_wrap(err, "open image store");
    }
    index_file_reserve(s->dir, strlen(s->saved_text));
    s->sweep_wanted = true;
    store_settle(s);
    *out = s;
    return 0;
}

/* ---- writing the index ----------------------------------------------------------------------- */

static void on_write(void *arg)
{
    struct image_store *s = arg;

    if (s->write_text == NULL) {
        sw_err_set(&s->write_err, -ENOMEM, "write the image index");
        return;
    }
    if (!s->unsynced || disk_sync(s->dir, &s->write_err) == 0)
        (void)index_file_write(s->dir, s->write_text, s->saved_text, &s->write_err);
}

/* The waiting changes are answered when the write in progress ends. */
static void join_write(struct image_store *s)
{
    for (struct sw_list *l; (l = sw_list_pop_front(&s->waiters)) != NULL;)
        sw_list_push_back(&s->writers, l);
}

static void on_write_failed(struct image_store *s)
{
    log_error("image index not written: %s", s->write_err.msg);
    join_write(s);
    store_roll_back(s);
    s->abandoned = false;
    s->dirty = s->stuck = true; /* the rollback keeps some images that are not in the index */
    s->unwritten |= s->unsynced;
}

static void on_written(void *arg)
{
    struct image_store *s = arg;
    struct sw_err err = s->write_err;

    if (err.code != 0) {
        on_write_failed(s);
    } else {
        sw_free(s->saved_text);
        s->saved_text = sw_steal(s->write_text);
        store_events_release(s);
    }
    sw_free(sw_steal(s->write_text));
    if (s->opt.on_change != NULL && !s->closing)
        s->opt.on_change(s->opt.arg);
    /* @writing is still set, so that a callback cannot start a write and add to this list. */
    for (struct sw_list *l; (l = sw_list_pop_front(&s->writers)) != NULL;) {
        struct waiter *waiter = sw_list_entry(l, struct waiter, link);

        if (waiter->done != NULL)
            waiter->done(err.code == 0 ? NULL : &err, waiter->arg);
        sw_free(waiter);
    }
    s->writing = false;
    store_settle(s);
}

static void write_start(struct image_store *s)
{
    join_write(s);
    store_events_seal(s);
    s->unsynced = s->unwritten;
    s->unwritten = false;
    s->dirty = false;
    s->touched = false;
    s->writing = true;
    s->write_err.code = 0;
    s->write_text = s->abandoned ? NULL : index_encode(s->images, s->n_images);
    /* syncfs(2) can take long, but pulls wait for this write, so it must not queue. */
    sw_work_queue(s->loop, SW_WORK_MAY_HANG, on_write, on_written, s);
}

void store_commit(struct image_store *s, image_done *done, void *arg)
{
    struct waiter *w = sw_malloc(sizeof(*w));

    w->done = done;
    w->arg = arg;
    sw_list_push_back(&s->waiters, &w->link);
    s->dirty = true;
    s->stuck = false;
    store_settle(s);
}

void store_abandon(struct image_store *s)
{
    if (!s->writing && sw_list_empty(&s->waiters)) {
        store_roll_back(s);
        return;
    }
    /* The rollback needs to know which index is on disk, and has to fail the waiting changes. */
    s->abandoned = s->dirty = true;
    s->stuck = false;
}

void image_mark_result(struct image_store *s, const char *id)
{
    struct image *img = store_by_id(s, id);

    if (img != NULL) {
        img->used_ns = sw_now_ns();
        img->awaits_deploy = img->deployed_in != 0 && !img->needed;
    }
    if (img == NULL || (!img->automatic && (img->step == NULL || img->result)))
        return;
    img->result = img->step != NULL;
    img->automatic = false;
    s->unwritten = true;
}

void image_touch(struct image_store *s, const char *id)
{
    struct image *img = store_by_id(s, id);

    if (img == NULL || (!img->automatic && !img->result))
        return;
    img->used_ns = sw_now_ns();
    s->touched = true;
}

int image_settle(struct image_store *s, image_done *done, void *arg)
{
    /* Another build may have begun to write the same images or tags. */
    const bool pending = s->unwritten || s->write_text != NULL || !sw_list_empty(&s->waiters);

    if (pending)
        store_commit(s, done, arg);
    return pending ? 0 : 1;
}

/* ---- what comes next ------------------------------------------------------------------------- */

static void on_close_timer_closed(uv_handle_t *h)
{
    struct image_store *s = h->data;
    void (*closed)(void *arg) = s->closed;
    void *arg = s->closed_arg;

    store_free(s);
    if (closed != NULL)
        closed(arg);
}

void store_settle(struct image_store *s)
{
    if (s->writing || s->sweeping)
        return;
    if (s->dirty && !s->stuck) {
        write_start(s);
        return;
    }
    if (s->sweep_wanted && s->ops_running == 0 && sw_list_empty(&s->saves) && !s->closing) {
        sweep_start(s);
        return;
    }
    sw_list_each_safe(l, &s->ops) op_start((struct image_op *)l); /* link is its first member */
    if (s->closing && sw_list_empty(&s->ops) && sw_list_empty(&s->saves) &&
        !uv_is_closing((uv_handle_t *)&s->close_timer))
        uv_close((uv_handle_t *)&s->close_timer, on_close_timer_closed);
}

static void on_close_step(uv_timer_t *t)
{
    op_cancel_all(t->data);
    save_cancel_all(t->data);
    ((struct image_store *)t->data)->stuck = false;
    store_settle(t->data);
}

void image_store_close(struct image_store *s, void (*done)(void *arg), void *arg)
{
    if (s == NULL)
        return;
    assert(!s->closing);
    s->closing = true;
    s->dirty |= s->unwritten || s->touched;
    s->closed = done;
    s->closed_arg = arg;
    uv_timer_init(s->loop, &s->close_timer);
    s->close_timer.data = s;
    uv_timer_start(&s->close_timer, on_close_step, 0, 0);
}
