/* SPDX-License-Identifier: Apache-2.0
 * push_layers.c - upload the blobs of an image.
 *
 * Layers that were built, imported or loaded are stored uncompressed. swarm-registry compresses
 * them while it uploads, so their digest in the registry is known only afterwards. It is remembered
 * in the file "gzip" beside the unpacked layer, with which the next push can ask whether the
 * registry has the layer, or mount it. That file is only a hint: if it is lost, the layer is
 * uploaded again. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/image/parallel.h"
#include "agent/image/push/push.h"
#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "common/io/file.h"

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

int push_blob(const struct push_target *t, const char *digest, uint64_t size, struct sw_err *err)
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

static int push_layer(void *arg, unsigned lane, size_t nth, struct sw_err *err)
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

int push_layers(const struct push_target *t, struct push_layer *layers, size_t n,
                struct layer_blob *pushed, struct sw_err *err)
{
    struct job j = { t, layers, n, pushed };
    const struct parallel_job all = {
        .n = n, .run = push_layer, .arg = &j, .cancel_fd = t->stage->cancel_fd
    };
    int r = 0;

    for (size_t i = 0; r == 0 && i < n; i++)
        r = prepare(t->stage, &layers[i], err);
    if (r == 0)
        r = parallel_run(&all, err);
    for (size_t i = 0; r == 0 && i < n; i++)
        pushed[i] = pushed[first_occurrence(layers, i)];
    return r;
}
