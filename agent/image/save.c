/* SPDX-License-Identifier: Apache-2.0
 * save.c - images as one archive: an OCI layout with docker's manifest.json beside.
 *
 * How it works: a thread hands the files to swarm-unpack, which writes the tar into a pipe that the
 * loop reads; a loop that does not read stops both. Everything the thread needs is copied before it
 * starts, and nothing is swept while it runs. Canceling closes the pipe, which ends swarm-unpack,
 * which the thread meets as EPIPE.
 *
 *   RUNNING --thread ended and pipe empty--> ENDED */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <jansson.h>

#include "agent/image/child.h"
#include "agent/image/disk.h"
#include "agent/image/manifest.h"
#include "agent/image/store.h"
#include "common/base/alloc.h"
#include "common/base/strs.h"
#include "common/io/work.h"

struct save_image { /* what the thread knows of one */
    char id[IMAGE_DIGEST_LEN + 1];
    char manifest[IMAGE_DIGEST_LEN + 1];
    char *manifest_type;
    uint64_t manifest_size;
    struct sw_strs layers;
    struct sw_strs diff_ids;
    char original[IMAGE_DIGEST_LEN + 1]; /* the stored manifest, if @manifest is a converted one */
    struct sw_strs names;                /* full */
    char *repo_digest;                   /* MANIFEST_REPO_DIGEST, or NULL */
};

struct image_save {
    struct sw_list link; /* in image_store.saves */
    struct image_store *store;
    const struct image_save_cb *cb; /* NULL once canceled */
    void *arg;
    uv_pipe_t in;
    unsigned refs; /* the pipe and the job */
    bool pipe_closed;
    bool thread_ended;

    int out_fd;   /* the tar's way out, then swarm-unpack's alone */
    int files_fd; /* the thread's: files for the tar */
    struct save_image *images;
    size_t n_images;
    struct sw_strs written; /* digests of blobs that are in the archive */
    struct sw_err err;
};

/* ---- the thread ------------------------------------------------------------------------------ */

/* @r: of frame_write(). Why swarm-unpack ended, it says itself. */
static int sent(int r, struct sw_err *err)
{
    return r == 0 ? 0 : sw_err_errno(err, -r, "write archive");
}

static int save_blob(struct image_save *s, const char *digest, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    char path[IMAGE_DIGEST_LEN + 32];
    char block[65536];
    uint64_t size;
    size_t before = s->written.n;
    int r;

    sw_strs_insert(&s->written, digest);
    if (s->written.n == before)
        return 0;
    fd = image_open_blob(s->store, digest, &size, err);
    if (fd < 0)
        return fd;
    snprintf(path, sizeof(path), "blobs/sha256/%s", digest + 7);
    r = sent(frame_write_file(s->files_fd, path, size), err);
    while (r == 0 && size > 0) {
        ssize_t n = read(fd, block, sizeof(block));

        if (n <= 0)
            return sw_err_set(err, SW_E_CORRUPT, "blob %s is cut short", digest);
        r = sent(frame_write(s->files_fd, FRAME_DATA, block, (size_t)n), err);
        size -= (uint64_t)n;
    }
    return r;
}

static int save_text(struct image_save *s, const char *path, const char *text, size_t len,
                     struct sw_err *err)
{
    int r = frame_write_file(s->files_fd, path, len);

    return sent(r < 0 ? r : frame_write_data(s->files_fd, text, len), err);
}

static int save_json(struct image_save *s, const char *path, json_t *value, struct sw_err *err)
{
    char *text = value == NULL ? NULL : json_dumps(value, JSON_COMPACT);
    int r = text == NULL ? sw_err_set(err, -ENOMEM, "save image")
                         : save_text(s, path, text, strlen(text), err);

    json_decref(value);
    free(text); /* jansson's */
    return r;
}

/* @out->json stays empty for xz or bzip2 layers, which only manifest.json can describe. */
static int convert_manifest(const struct image_save *s, const struct save_image *img,
                            struct converted_manifest *out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf stored = SW_BUF_INIT;
    struct layer_blob layers[MANIFEST_LAYERS_MAX];
    int r = disk_read_document(s->store->dir, img->manifest, &stored, err);

    for (size_t i = 0; r == 0 && i < img->layers.n; i++) {
        SW_CLEANUP(sw_close_ptr)
        int fd = image_open_blob(s->store, img->layers.v[i], &layers[i].size, err);

        if (fd < 0)
            return fd;
        strcpy(layers[i].digest, img->layers.v[i]);
        layers[i].format = disk_layer_format(s->store->dir, img->layers.v[i], img->diff_ids.v[i]);
        if (layers[i].format == LAYER_OTHER)
            return 0;
    }
    return r == 0
               ? manifest_convert(out, sw_buf_str(&stored), stored.len, layers, img->layers.n, err)
               : r;
}

/* If other programs would refuse the stored manifest, adds a valid one and makes it that of
 * @img. */
static int save_valid_manifest(struct image_save *s, struct save_image *img, struct sw_err *err)
{
    struct converted_manifest valid = { 0 };
    char path[IMAGE_DIGEST_LEN + 32];
    int r = convert_manifest(s, img, &valid, err);

    if (r == 0 && valid.json.len > 0) {
        strcpy(img->original, img->manifest);
        disk_digest(valid.json.data, valid.json.len, img->manifest);
        img->manifest_size = valid.json.len;
        sw_free(img->manifest_type);
        img->manifest_type = sw_strdup(valid.media_type);
        (void)snprintf(path, sizeof(path), "blobs/sha256/%s", img->manifest + 7);
        r = save_text(s, path, sw_buf_str(&valid.json), valid.json.len, err);
    }
    sw_buf_fini(&valid.json);
    return r;
}

static json_t *blob_name(const char *digest)
{
    char path[IMAGE_DIGEST_LEN + 32];

    snprintf(path, sizeof(path), "blobs/sha256/%s", digest + 7);
    return json_string(path);
}

static json_t *docker_row(const struct save_image *img)
{
    json_t *tags = json_array();
    json_t *layers = json_array();

    for (size_t i = 0; i < img->names.n; i++)
        json_array_append_new(tags, json_string(sw_image_name_familiar(img->names.v[i])));
    for (size_t i = 0; i < img->layers.n; i++)
        json_array_append_new(layers, blob_name(img->layers.v[i]));
    return json_pack("{s:o, s:o, s:o}", "Config", blob_name(img->id), "RepoTags",
                     img->names.n > 0 ? tags : (json_decref(tags), json_null()), "Layers", layers);
}

static void add_descs(json_t *list, const struct save_image *img)
{
    for (size_t i = 0; i < img->names.n || i == 0; i++) {
        json_t *d = json_pack("{s:s, s:s, s:I}", "mediaType", img->manifest_type, "digest",
                              img->manifest, "size", (json_int_t)img->manifest_size);
        const char *name = i < img->names.n ? img->names.v[i] : NULL;
        const char *original = img->original[0] != '\0' ? img->original : NULL;

        if (name != NULL || original != NULL || img->repo_digest != NULL)
            json_object_set_new(d, "annotations",
                                json_pack("{s:s*, s:s*, s:s*, s:s*}", "io.containerd.image.name",
                                          name, "org.opencontainers.image.ref.name",
                                          name != NULL ? strrchr(name, ':') + 1 : NULL,
                                          MANIFEST_ORIGINAL, original, MANIFEST_REPO_DIGEST,
                                          img->repo_digest));
        json_array_append_new(list, d);
    }
}

static int save_images(struct image_save *s, struct sw_err *err)
{
    json_t *rows = json_array();
    json_t *descs = json_array();
    int r = 0;

    for (size_t i = 0; r == 0 && i < s->n_images; i++) {
        struct save_image *img = &s->images[i];

        r = save_blob(s, img->id, err);
        for (size_t k = 0; r == 0 && k < img->layers.n; k++)
            r = save_blob(s, img->layers.v[k], err);
        if (r == 0)
            r = save_blob(s, img->manifest, err);
        if (r == 0)
            r = save_valid_manifest(s, img, err);
        if (r == 0 && img->repo_digest != NULL)
            r = save_blob(s, strchr(img->repo_digest, '@') + 1, err);
        json_array_append_new(rows, docker_row(img));
        add_descs(descs, img);
    }
    if (r == 0)
        r = save_json(s, "index.json",
                      json_pack("{s:i, s:s, s:O}", "schemaVersion", 2, "mediaType", MEDIA_OCI_INDEX,
                                "manifests", descs),
                      err);
    if (r == 0)
        r = save_json(s, "manifest.json", json_incref(rows), err);
    if (r == 0)
        r = save_json(s, "oci-layout", json_pack("{s:s}", "imageLayoutVersion", "1.0.0"), err);
    json_decref(rows);
    json_decref(descs);
    return r;
}

static int start_packer(struct image_save *s, struct child *c, struct sw_err *err)
{
    char empty[DISK_PATH_MAX];
    struct child_job job = { .job = UNPACK_PACK, .out = s->out_fd, .dir = empty };
    int files[2];
    int r = child_open(c, s->store->program, err);

    if (r < 0)
        return r;
    if (pipe2(files, O_CLOEXEC) < 0)
        return sw_err_errno(err, errno, "save image");
    disk_empty_path(s->store->dir, empty, sizeof(empty));
    s->files_fd = files[1];
    job.in = files[0];
    r = child_start(c, &job, err);
    close(files[0]);
    return r;
}

/* Take its last word: when it ended early, that is the reason why nothing could be written. */
static int end_packer(struct child *c, int r, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct frame *f = sw_malloc(sizeof(*f));
    struct sw_err why;

    if (child_read(c, -1, f, &why) == 0 && f->type == FRAME_DONE)
        return r < 0 ? r : child_wait(c, -1, err);
    if (r == 0 || r == -EPIPE)
        *err = why;
    return err->code;
}

static void save_thread(void *arg)
{
    struct image_save *s = arg;
    struct child packer = CHILD_INIT;
    int r = start_packer(s, &packer, &s->err);

    close(sw_steal_fd(&s->out_fd)); /* swarm-unpack's alone: the loop sees it go */
    if (r == 0) {
        r = save_images(s, &s->err);
        if (r == 0)
            r = sent(frame_write(s->files_fd, FRAME_DONE, NULL, 0), &s->err);
        sw_close_ptr(&s->files_fd);
        (void)end_packer(&packer, r, &s->err); /* the loop reads s->err */
    }
    sw_close_ptr(&s->files_fd);
    child_close(&packer);
}

/* ---- the loop -------------------------------------------------------------------------------- */

static void images_free(struct image_save *s)
{
    for (size_t i = 0; i < s->n_images; i++) {
        sw_free(s->images[i].manifest_type);
        sw_free(s->images[i].repo_digest);
        sw_strs_fini(&s->images[i].layers);
        sw_strs_fini(&s->images[i].diff_ids);
        sw_strs_fini(&s->images[i].names);
    }
    sw_free(s->images);
    sw_strs_fini(&s->written);
}

static void save_unref(struct image_save *s)
{
    struct image_store *store = s->store;

    if (--s->refs > 0)
        return;
    images_free(s);
    sw_list_del(&s->link);
    sw_free(s);
    store_settle(store);
}

static void on_closed(uv_handle_t *h)
{
    save_unref(h->data);
}

static void close_pipe(struct image_save *s)
{
    if (s->pipe_closed)
        return;
    s->pipe_closed = true;
    uv_close((uv_handle_t *)&s->in, on_closed);
}

static void save_check_end(struct image_save *s)
{
    const struct image_save_cb *cb = s->cb;

    if (!s->thread_ended || !s->pipe_closed)
        return;
    s->cb = NULL;
    if (cb != NULL)
        cb->on_done(s->err.code == 0 ? NULL : &s->err, s->arg);
}

static void on_thread_end(void *arg)
{
    struct image_save *s = arg;

    s->thread_ended = true;
    save_check_end(s);
    save_unref(s);
}

static void on_alloc(uv_handle_t *h, size_t suggested, uv_buf_t *buf)
{
    static char block[65536]; /* one loop thread; consumed before the next read */

    (void)h;
    (void)suggested;
    *buf = uv_buf_init(block, sizeof(block));
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct image_save *s = stream->data;

    if (n > 0 && s->cb != NULL)
        s->cb->on_data(buf->base, (size_t)n, s->arg);
    if (n < 0) {
        close_pipe(s);
        save_check_end(s);
    }
}

void image_save_read(struct image_save *s, bool on)
{
    if (s->pipe_closed)
        return;
    if (on)
        uv_read_start((uv_stream_t *)&s->in, on_alloc, on_read);
    else
        uv_read_stop((uv_stream_t *)&s->in);
}

void image_save_cancel(struct image_save *s)
{
    if (s == NULL)
        return;
    s->cb = NULL;
    close_pipe(s);
    save_check_end(s);
}

void save_cancel_all(struct image_store *store)
{
    struct sw_err err;

    sw_err_set(&err, SW_E_CANCELED, "the node is shutting down");
    sw_list_each_safe(l, &store->saves)
    {
        struct image_save *s = sw_list_entry(l, struct image_save, link);
        const struct image_save_cb *cb = s->cb;

        image_save_cancel(s);
        if (cb != NULL)
            cb->on_done(&err, s->arg);
    }
}

static void copy_image(struct save_image *out, const struct image *img)
{
    strcpy(out->id, img->id);
    strcpy(out->manifest, img->manifest);
    out->manifest_size = img->manifest_size;
    out->manifest_type = sw_strdup(img->manifest_type);
    for (size_t i = 0; i < img->n_layers; i++) {
        sw_strs_add(&out->layers, img->layers[i].digest);
        sw_strs_add(&out->diff_ids, img->layers[i].diff_id);
    }
}

static char *repo_digest_of(const struct image_store *store, const struct image *img,
                            const char *by_name)
{
    const char *at = by_name != NULL ? strchr(by_name, '@') : NULL;

    return at != NULL && strcmp(at + 1, img->manifest) != 0 && image_has_blob(store, at + 1)
               ? sw_strdup(by_name)
               : NULL;
}

static int copy_images(struct image_save *s, const char *const *names, size_t n, struct sw_err *err)
{
    s->images = sw_calloc(n + 1, sizeof(*s->images));
    for (size_t i = 0; i < n; i++) {
        struct image *img = NULL;
        const char *by_name;
        size_t k = 0;
        int r = store_find(s->store, names[i], &img, &by_name, err);

        if (r < 0)
            return r;
        while (k < s->n_images && strcmp(s->images[k].id, img->id) != 0)
            k++;
        if (k == s->n_images) {
            s->n_images++;
            copy_image(&s->images[k], img);
            s->images[k].repo_digest = repo_digest_of(s->store, img, by_name);
        }
        if (by_name != NULL && strchr(by_name, '@') == NULL)
            sw_strs_insert(&s->images[k].names, by_name);
    }
    return 0;
}

int image_save(struct image_store *store, struct image_save **out, const char *const *names,
               size_t n, const struct image_save_cb *cb, void *arg, struct sw_err *err)
{
    struct image_save *s = sw_calloc(1, sizeof(*s));
    int fds[2] = { -1, -1 };
    int r;

    s->store = store;
    s->cb = cb;
    s->arg = arg;
    r = store->closing ? sw_err_set(err, SW_E_UNAVAILABLE, "the node is shutting down")
                       : copy_images(s, names, n, err);
    if (r == 0 && pipe2(fds, O_CLOEXEC) < 0)
        r = sw_err_errno(err, errno, "save image");
    if (r < 0) {
        images_free(s);
        sw_free(s);
        return r;
    }
    s->out_fd = fds[1];
    s->files_fd = -1;
    sw_list_push_back(&store->saves, &s->link);
    uv_pipe_init(store->loop, &s->in, 0);
    uv_pipe_open(&s->in, fds[0]);
    s->in.data = s;
    s->refs = 2;
    sw_work_queue(store->loop, SW_WORK_MAY_HANG, save_thread, on_thread_end, s);
    image_save_read(s, true);
    *out = s;
    return 0;
}
