/* SPDX-License-Identifier: Apache-2.0
 * push.c - push images from the store to a registry, on the operation's thread.
 *
 * The description of each image is copied when the push begins. Its blobs remain on disk, because
 * the store is not swept while an operation runs. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/image/disk.h"
#include "agent/image/manifest.h"
#include "agent/image/op.h"
#include "agent/image/progress.h"
#include "agent/image/remote.h"
#include "agent/image/stage.h"
#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/buf.h"
#include "common/base/fd.h"
#include "common/base/parse.h"
#include "common/io/file.h"

struct push_layer {
    struct layer_blob stored; /* its format is set on the thread */
    char diff_id[IMAGE_DIGEST_LEN + 1];
    char mount[IMAGE_NAME_MAX + 1]; /* repository for a cross-repository mount, or "" */
    struct staged_blob inflated;    /* if @stored is LAYER_OTHER: its tar */
};

/* Where a push goes. All members are borrowed. */
struct push_target {
    const struct image_ref *ref;
    const struct image_remote *to;
    const struct progress *say;
    struct stage *stage;
};

struct push_index {
    char digest[IMAGE_DIGEST_LEN + 1];
    uint64_t size;
    char from[IMAGE_NAME_MAX + 1]; /* another repository of this registry that has it, or "" */
};

struct sending { /* one image to push */
    char tag[IMAGE_TAG_MAX + 1];
    char id[IMAGE_DIGEST_LEN + 1];
    uint64_t config_size;
    char manifest[IMAGE_DIGEST_LEN + 1]; /* in the store */
    struct sw_strs digests;              /* those that may belong to an index */
    struct push_layer *layers;           /* lowest first */
    size_t n_layers;
    char top[IMAGE_DIGEST_LEN + 1]; /* the result: the manifest or index that the tag refers to */
    uint64_t top_size;
};

struct push {
    struct image_op *op;
    struct image_ref ref;
    bool one_platform;
    struct image_remote to;
    struct progress say;
    struct sending *images;
    size_t n;
    const struct image_lines_cb *cb;
    void *arg;
};

/* ---- blobs, on the thread -------------------------------------------------------------------- */

/* Layers that were built, imported or loaded are stored uncompressed. swarm-registry compresses
 * them while it uploads, so their digest in the registry is known only afterwards. It is remembered
 * in the file "gzip" beside the unpacked layer, with which the next push can ask whether the
 * registry has the layer, or mount it. That file is only a hint: if it is lost, the layer is
 * uploaded again. */

#define HINT_MAX 128

struct job {
    const struct push_target *t;
    const struct push_layer *layers;
    size_t n;
    struct layer_blob *pushed;
};

static int open_blob(const struct stage *s, const char *digest, struct sw_err *err)
{
    char path[DISK_PATH_MAX];
    int fd;

    disk_blob_path(s->dir, digest, path, sizeof(path));
    fd = open(path, O_RDONLY | O_CLOEXEC);
    return fd >= 0 ? fd : sw_err_errno(err, errno, "open blob %s", digest);
}

static void ignore_progress(void *arg, uint64_t bytes)
{
    (void)arg, (void)bytes;
}

/* Uploads the store's blob @digest unless the repository has it. */
static int push_blob(const struct push_target *t, const char *digest, uint64_t size,
                     struct sw_err *err)
{
    struct image_sending what = {
        .digest = digest, .size = size, .mount = "", .sent = ignore_progress
    };
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    struct image_sent sent;
    bool has = false;
    int r = t->to->has(t->to->arg, 0, digest, &has, err);

    if (r < 0 || has)
        return r;
    what.file = fd = open_blob(t->stage, digest, err);
    return fd < 0 ? fd : t->to->send(t->to->arg, 0, &what, &sent, err);
}

/* ---- the digest after compression ------------------------------------------------------------ */

static char *hint_path(const struct stage *s, const struct push_layer *l)
{
    char dir[DISK_PATH_MAX];

    disk_layer_path(s->dir, l->stored.digest, dir, sizeof(dir));
    return sw_asprintf("%s/gzip", dir);
}

/* The digest of @out stays "" if there is no hint. */
static void read_hint(const struct stage *s, const struct push_layer *l, struct layer_blob *out)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *path = hint_path(s, l);
    struct sw_err ignored;

    *out = (struct layer_blob){ .format = LAYER_GZIP };
    if (sw_file_read(path, HINT_MAX, &text, &ignored) != 0 || text.len <= IMAGE_DIGEST_LEN ||
        text.data[text.len - 1] != '\n')
        return;
    memcpy(out->digest, text.data, IMAGE_DIGEST_LEN);
    out->size = sw_uint_or(sw_buf_str(&text) + IMAGE_DIGEST_LEN, 0);
    if (!image_digest_is_valid(out->digest) || out->size == 0)
        out->digest[0] = '\0';
}

/* Concurrent pushes of a layer write the same text, and read_hint() ignores a partial file. */
static void write_hint(const struct stage *s, const struct push_layer *l,
                       const struct layer_blob *blob)
{
    SW_CLEANUP(sw_free_ptr) char *path = hint_path(s, l);
    char text[HINT_MAX];
    struct sw_err ignored;

    (void)snprintf(text, sizeof(text), "%s %llu\n", blob->digest, (unsigned long long)blob->size);
    (void)sw_file_write(path, text, strlen(text), 0600, &ignored);
}

/* ---- layers ---------------------------------------------------------------------------------- */

static bool needs_compression(const struct push_layer *l)
{
    return l->stored.format == LAYER_TAR || l->stored.format == LAYER_OTHER;
}

static void on_sent(void *arg, uint64_t bytes)
{
    progress_bar(arg, bytes);
}

static int upload(const struct push_target *t, unsigned lane, const struct push_layer *l,
                  struct layer_blob *pushed, struct sw_err *err)
{
    bool inflated = l->stored.format == LAYER_OTHER;
    uint64_t size = inflated ? l->inflated.size : l->stored.size;
    SW_CLEANUP(sw_close_ptr)
    int fd = inflated ? stage_blob_open(t->stage, &l->inflated, err)
                      : open_blob(t->stage, l->stored.digest, err);
    struct progress_bar bar = { t->say, l->diff_id, "Pushing", size, 0 };
    const struct image_sending what = { .digest = pushed->digest,
                                        .size = size,
                                        .file = fd,
                                        .compress = needs_compression(l),
                                        .mount = pushed->digest[0] != '\0' ? l->mount : "",
                                        .sent = on_sent,
                                        .arg = &bar };
    struct image_sent sent = { .mounted = false };
    char status[IMAGE_NAME_MAX + 32];
    int r = fd < 0 ? fd : t->to->send(t->to->arg, lane, &what, &sent, err);

    if (r < 0)
        return r;
    if (what.compress && !sent.mounted) {
        strcpy(pushed->digest, sent.digest);
        pushed->size = sent.size;
        write_hint(t->stage, l, pushed);
    }
    (void)snprintf(status, sizeof(status), "Mounted from %s", l->mount);
    progress_step(t->say, l->diff_id, sent.mounted ? status : "Pushed");
    return 0;
}

/* An image may have the same layer several times. */
static size_t first_occurrence(const struct push_layer *layers, size_t i)
{
    size_t first = 0;

    while (strcmp(layers[first].stored.digest, layers[i].stored.digest) != 0)
        first++;
    return first;
}

static int push_layer(void *arg, [[maybe_unused]] struct stage *s, unsigned lane, size_t nth,
                      struct sw_err *err)
{
    const struct job *j = arg;
    size_t i = j->n - 1 - nth; /* from the top, as Docker lists them */
    const struct push_layer *l = &j->layers[i];
    struct layer_blob *pushed = &j->pushed[i];
    bool has = false;
    int r = 0;

    if (first_occurrence(j->layers, i) != i)
        return 0;
    *pushed = l->stored;
    if (needs_compression(l))
        read_hint(j->t->stage, l, pushed);
    if (pushed->digest[0] != '\0')
        r = j->t->to->has(j->t->to->arg, lane, pushed->digest, &has, err);
    if (r == 0 && has)
        progress_step(j->t->say, l->diff_id, "Layer already exists");
    return r < 0 || has ? r : upload(j->t, lane, l, pushed, err);
}

/* Archives may have xz or bzip2 layers, for which registries have no media type. */
static int prepare(struct stage *s, struct push_layer *l, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;

    l->stored.format = disk_layer_format(s->dir, l->stored.digest, l->diff_id);
    if (l->stored.format != LAYER_OTHER)
        return 0;
    fd = open_blob(s, l->stored.digest, err);
    return fd < 0 ? fd : stage_blob_inflate(s, fd, &l->inflated, err);
}

/* Uploads @n layers in parallel. @pushed receives their blobs in the registry, which are gzip or zstd. */
static int push_layers(const struct push_target *t, struct push_layer *layers, size_t n,
                       struct layer_blob *pushed, struct sw_err *err)
{
    struct job j = { t, layers, n, pushed };
    int r = 0;

    for (size_t i = 0; r == 0 && i < n; i++)
        r = prepare(t->stage, &layers[i], err);
    if (r == 0)
        r = stage_parallel(t->stage, n, push_layer, &j, err);
    for (size_t i = 0; r == 0 && i < n; i++)
        pushed[i] = pushed[first_occurrence(layers, i)];
    return r;
}

/* ---- the index that an image was pulled with ------------------------------------------------- */

/* This node has only its own platform. The other manifests must already be in the target
 * repository, or be copied there from the repository that the image came from. If that fails, only
 * this platform's manifest is pushed. */

/* Return: its size in bytes; 0 if @digest is not a stored index. */
static uint64_t read_index(const char *dir, const char *digest, struct manifest *out)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_err ignored;

    return disk_read_document(dir, digest, &text, &ignored) == 0 &&
                   manifest_parse(out, sw_buf_str(&text), text.len, &ignored) == 0 && out->is_index
               ? text.len
               : 0;
}

/* Finds an index among the repository @digests of an image, preferably one of the target repository. */
static bool push_find_index(const struct push_target *t, const struct sw_strs *digests,
                            struct push_index *out)
{
    const char *name = t->ref->name;
    size_t host = strcspn(name, "/") + 1;
    bool found = false;

    for (size_t i = 0; i < digests->n; i++) {
        SW_CLEANUP(manifest_fini) struct manifest m = { 0 };
        const char *from = digests->v[i];
        size_t n = strcspn(from, "@");
        bool here = n == strlen(name) && strncmp(from, name, n) == 0;
        uint64_t size = found && !here ? 0 : read_index(t->stage->dir, from + n + 1, &m);

        if (size == 0)
            continue;
        found = true;
        out->size = size;
        (void)snprintf(out->digest, sizeof(out->digest), "%s", from + n + 1);
        if (here || strncmp(from, name, host) != 0)
            out->from[0] = '\0';
        else
            (void)snprintf(out->from, sizeof(out->from), "%.*s", (int)(n - host), from + host);
    }
    return found;
}

#define PUSH_ALONE 1

/* Pushes the index under @tag, after this platform's manifest has been pushed by digest.
 * Return: 0; PUSH_ALONE if the other platforms are unavailable, and the tag has not been set; < 0. */
static int push_index(const struct push_target *t, const struct push_index *index, const char *tag,
                      struct sw_err *err)
{
    SW_CLEANUP(manifest_fini) struct manifest m = { 0 };
    SW_CLEANUP(sw_close_ptr) int fd = -1;

    if (read_index(t->stage->dir, index->digest, &m) == 0)
        return PUSH_ALONE;
    for (size_t i = 0; i < m.n_items; i++) {
        int r = t->to->copy(t->to->arg, m.items[i].digest, index->from, err);

        if (r < 0)
            return r == SW_E_CANCELED ? r : PUSH_ALONE;
    }
    fd = open_blob(t->stage, index->digest, err);
    if (fd < 0)
        return fd;
    return t->to->put(t->to->arg, tag, m.media_type[0] != '\0' ? m.media_type : MEDIA_OCI_INDEX, fd,
                      index->size, err);
}

/* ---- on the thread --------------------------------------------------------------------------- */

/* @what is a tag or the manifest's digest. */
static int put_manifest(const struct push_target *t, const struct staged_blob *manifest,
                        const char *media_type, const char *what, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = stage_blob_open(t->stage, manifest, err);

    return fd < 0 ? fd : t->to->put(t->to->arg, what, media_type, fd, manifest->size, err);
}

/* A converted manifest is kept, so that other nodes can get the image by its new digest from this
 * one (ingest.c). */
static int stage_manifest(struct stage *s, const struct sending *image,
                          const struct layer_blob *layers, struct staged_blob *out,
                          const char **media_type, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf stored = SW_BUF_INIT;
    struct converted_manifest converted = { 0 };
    const struct sw_buf *json;
    int r = disk_read_document(s->dir, image->manifest, &stored, err);

    if (r == 0)
        r = manifest_convert(&converted, sw_buf_str(&stored), stored.len, layers, image->n_layers,
                             err);
    json = converted.json.len > 0 ? &converted.json : &stored;
    if (r == 0)
        r = stage_blob_put(s, out, json->data, json->len, err);
    if (r == 0 && json != &stored)
        stage_blob_keep(s, out);
    *media_type = converted.media_type;
    sw_buf_fini(&converted.json);
    return r;
}

static int send_documents(const struct push_target *t, struct sending *image,
                          const struct layer_blob *layers, struct sw_err *err)
{
    struct staged_blob manifest = { .fd = -1 };
    struct push_index index;
    const char *media_type;
    int r = stage_manifest(t->stage, image, layers, &manifest, &media_type, err);

    if (r < 0)
        return r;
    if (strcmp(manifest.digest, image->manifest) == 0 &&
        push_find_index(t, &image->digests, &index)) {
        strcpy(image->top, index.digest);
        image->top_size = index.size;
        r = put_manifest(t, &manifest, media_type, manifest.digest, err);
        if (r == 0)
            r = push_index(t, &index, image->tag, err);
        if (r != PUSH_ALONE)
            return r;
        progress_line(t->say, NULL,
                      "Other platforms of this image are neither on this node nor in the registry: "
                      "only this platform is pushed");
    }
    strcpy(image->top, manifest.digest);
    image->top_size = manifest.size;
    return put_manifest(t, &manifest, media_type, image->tag, err);
}

static int send_image(const struct push_target *t, struct sending *image, struct sw_err *err)
{
    struct layer_blob pushed[MANIFEST_LAYERS_MAX];
    char line[IMAGE_TAG_MAX + 128];
    int r;

    for (size_t i = image->n_layers; i > 0; i--)
        progress_step(t->say, image->layers[i - 1].diff_id, "Preparing");
    r = push_blob(t, image->id, image->config_size,
                  err); /* first: it authenticates for all lanes */
    if (r == 0)
        r = push_layers(t, image->layers, image->n_layers, pushed, err);
    if (r == 0)
        r = send_documents(t, image, pushed, err);
    if (r < 0)
        return r;
    (void)snprintf(line, sizeof(line), "%s: digest: %s size: %llu", image->tag, image->top,
                   (unsigned long long)image->top_size);
    progress_line(t->say, NULL, line);
    progress_aux(t->say, image->tag, image->top, image->top_size);
    return 0;
}

static int push_run(struct image_op *op, struct stage *s, struct sw_err *err)
{
    struct push *p = op->params;
    const struct push_target target = { &p->ref, &p->to, &p->say, s };
    char line[IMAGE_NAME_MAX + 64];
    int r;

    p->say.op = op;
    p->say.cancel_fd = op->cancel_fd;
    (void)snprintf(line, sizeof(line), "The push refers to repository [%s]", p->ref.name);
    progress_line(&p->say, NULL, line);
    if (p->n == 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "An image does not exist locally with the tag: %s",
                          sw_image_name_familiar(p->ref.name));
    r = p->to.open(p->to.arg, op->cancel_fd, err);
    for (size_t i = 0; r == 0 && i < p->n; i++)
        r = send_image(&target, &p->images[i], err);
    p->to.close(p->to.arg);
    return r;
}

/* ---- selecting the images, on the loop ------------------------------------------------------- */

static bool same_registry(const char *a, const char *b)
{
    size_t n = strcspn(a, "/");

    return n == strcspn(b, "/") && strncmp(a, b, n) == 0;
}

/* Finds a source for a cross-repository mount: another repository of the same registry that an
 * image with this layer was pulled from or pushed to. */
static void find_mount(const struct image_store *s, const struct image_ref *ref,
                       struct push_layer *layer)
{
    for (size_t i = 0; i < s->n_images; i++) {
        const struct image *img = s->images[i];
        bool has = false;

        for (size_t k = 0; k < img->n_layers; k++)
            has = has || strcmp(img->layers[k].digest, layer->stored.digest) == 0;
        for (size_t k = 0; has && k < img->digests.n; k++) {
            const char *from = img->digests.v[k];
            size_t n = strcspn(from, "@");

            if (!same_registry(from, ref->name) ||
                (strncmp(from, ref->name, n) == 0 && ref->name[n] == '\0'))
                continue;
            from += strcspn(from, "/") + 1;
            (void)snprintf(layer->mount, sizeof(layer->mount), "%.*s", (int)strcspn(from, "@"),
                           from);
            return;
        }
    }
}

static void add_image(struct push *p, const struct image_store *s, const struct image *img,
                      const char *tag)
{
    struct sending *x;

    sw_array_grow(p->images, p->n, 1);
    x = &p->images[p->n];
    memset(x, 0, sizeof(*x));
    x->layers = sw_calloc(img->n_layers + 1, sizeof(*x->layers));
    p->n++;
    (void)snprintf(x->tag, sizeof(x->tag), "%s", tag);
    strcpy(x->id, img->id);
    strcpy(x->manifest, img->manifest);
    x->config_size = img->config_size;
    for (size_t i = 0; i < img->digests.n && !p->one_platform; i++)
        sw_strs_add(&x->digests, img->digests.v[i]);
    for (; x->n_layers < img->n_layers; x->n_layers++) {
        const struct image_layer *from = &img->layers[x->n_layers];
        struct push_layer *l = &x->layers[x->n_layers];

        strcpy(l->stored.digest, from->digest);
        l->stored.size = from->size;
        strcpy(l->diff_id, from->diff_id);
        find_mount(s, &p->ref, l);
    }
}

static void choose(struct push *p, const struct image_store *s)
{
    size_t n = strlen(p->ref.name);

    for (size_t i = 0; i < s->n_images; i++) {
        for (size_t k = 0; k < s->images[i]->names.n; k++) {
            const char *name = s->images[i]->names.v[k];

            if (strncmp(name, p->ref.name, n) == 0 && name[n] == ':' &&
                (p->ref.tag[0] == '\0' || strcmp(name + n + 1, p->ref.tag) == 0))
                add_image(p, s, s->images[i], name + n + 1);
        }
    }
}

/* ---- on the loop ----------------------------------------------------------------------------- */

static void on_notify(struct image_op *op)
{
    struct push *p = op->params;

    progress_take(&p->say, p->cb->on_lines, p->arg);
}

/* Records the repository digest of each pushed image, by which it can now be pulled. */
static void record_digests(struct image_op *op)
{
    const struct push *p = op->params;
    struct image_store *s = op->store;

    for (size_t i = 0; i < p->n; i++) {
        const struct sending *x = &p->images[i];
        struct image *img = store_by_id(s, x->id);
        char full[IMAGE_REF_MAX + 32];

        (void)snprintf(full, sizeof(full), "%s@%s", p->ref.name, x->top);
        if (img == NULL)
            continue;
        sw_strs_insert(&img->digests, full);
        img->pulled = true;
        (void)snprintf(full, sizeof(full), "%s:%s", sw_image_name_familiar(p->ref.name), x->tag);
        store_emit_on_commit(s, img, "push", full, sw_image_name_familiar(p->ref.name));
    }
}

static void on_done(const struct sw_err *err, void *arg)
{
    struct push *p = arg;

    on_notify(p->op);
    p->cb->on_done(err, p->arg);
}

static void push_free(void *params)
{
    struct push *p = params;

    for (size_t i = 0; i < p->n; i++) {
        sw_free(p->images[i].layers);
        sw_strs_fini(&p->images[i].digests);
    }
    sw_free(p->images);
    p->to.free(p->to.arg);
    progress_close(&p->say);
    sw_free(p);
}

int image_push(struct image_store *s, struct image_op **out, const struct image_push *what,
               const struct image_lines_cb *cb, void *arg, struct sw_err *err)
{
    static const struct image_op_cb op_cb = { NULL, NULL, on_done };
    struct push *p = sw_calloc(1, sizeof(*p));
    struct op_options opt = { push_run, p, push_free, &op_cb, p, OP_REGISTRY, on_notify, false };
    int r;

    p->to = what->to;
    p->ref = *what->ref;
    p->one_platform = what->one_platform;
    p->cb = cb;
    p->arg = arg;
    r = progress_open(&p->say, err);
    if (r < 0) {
        push_free(p);
        return r;
    }
    if (what->id == NULL)
        choose(p, s);
    else if (store_by_id(s, what->id) != NULL)
        add_image(p, s, store_by_id(s, what->id), p->ref.tag);
    r = op_new(s, &p->op, &opt, err);
    if (r < 0)
        return r; /* op_new() has freed p */
    p->op->before_commit = record_digests;
    *out = p->op;
    return 0;
}
