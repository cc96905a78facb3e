/* SPDX-License-Identifier: Apache-2.0
 * pull_layers.c - download and unpack the layers of an image in parallel.
 *
 * How it works: each lane takes the next missing layer and uses two threads. One downloads the
 * blob, writes it to partial/<hex>, hashes it and pipes it to the other, which has swarm-unpack
 * extract it at the same time. The result is used only if digest and size are correct. Data left in
 * the file by an interrupted pull is replayed first, and only the rest is requested. Only the sweep
 * removes files from partial/, so concurrent pulls can share them. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/image/pull/pull.h"
#include "agent/image/unpack/room.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/base/macro.h"

#define PIECE         65536
#define LOCKED_MS     100 /* poll interval while another pull holds the layer */
#define MSG_TOO_LARGE "the layer is larger than the manifest says"

/* The download of one blob. */
struct feed {
    const struct pull_layers *p;
    unsigned lane;
    const struct manifest_desc *blob;
    int file;
    int out; /* pipe to the unpacker; -1 if there is none or it has closed */
    uint64_t size;
    struct sw_sha256 hash;
    struct progress_bar bar;
    struct sw_err err;
};

static void partial_path(const struct stage *s, const char *digest, char out[DISK_PATH_MAX])
{
    (void)snprintf(out, DISK_PATH_MAX, "%s/partial/%s", s->dir, digest + 7);
}

bool pull_blob_is_there(const struct stage *s, const char *digest)
{
    char path[DISK_PATH_MAX];

    disk_blob_path(s->dir, digest, path, sizeof(path));
    return disk_exists(path) || stage_blob_is_kept(s, digest);
}

bool pull_layer_is_there(const struct stage *s, const char *digest)
{
    struct disk_layer_meta meta;

    return pull_blob_is_there(s, digest) && stage_layer_is_there(s, digest, &meta);
}

/* ---- downloading a blob ---------------------------------------------------------------------- */

/* The unpacker may stop at the end of the tar, but the digest needs the rest of the blob too. */
static void pass_on(struct feed *f, const void *data, size_t n)
{
    sw_sha256_add(&f->hash, data, n);
    f->size += n;
    if (f->out >= 0 && sw_write_all(f->out, data, n) < 0)
        sw_close_ptr(&f->out);
    progress_bar(&f->bar, f->size);
}

static int on_data(void *arg, const void *data, size_t n, struct sw_err *err)
{
    struct feed *f = arg;
    int r;

    if (n > f->blob->size - f->size)
        return sw_err_set(err, SW_E_INVALID, MSG_TOO_LARGE);
    if (!room_is_left(f->file))
        return sw_err_set(err, -ENOSPC, ROOM_NONE);
    r = sw_write_all(f->file, data, n);
    if (r < 0)
        return sw_err_errno(err, -r, "write image data");
    pass_on(f, data, n);
    return 0;
}

static int feed_partial(struct feed *f, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) uint8_t *piece = sw_malloc(PIECE);
    struct stat st;
    ssize_t n = 1;

    if (fstat(f->file, &st) < 0)
        return sw_err_errno(err, errno, "read image data");
    if ((uint64_t)st.st_size > f->blob->size && ftruncate(f->file, 0) < 0)
        return sw_err_errno(err, errno, "write image data");
    while (n > 0) {
        n = read(f->file, piece, PIECE);
        if (n > 0)
            pass_on(f, piece, (size_t)n);
    }
    return n < 0 ? sw_err_errno(err, errno, "read image data") : 0;
}

static int feed_check(struct feed *f, struct sw_err *err)
{
    char digest[IMAGE_DIGEST_LEN + 1];

    disk_digest_end(&f->hash, digest);
    if (f->size == f->blob->size && strcmp(digest, f->blob->digest) == 0)
        return 0;
    (void)!ftruncate(f->file, 0); /* otherwise the next pull would resume from bad data */
    return f->size != f->blob->size
               ? sw_err_set(err, SW_E_INVALID, "%s has %llu bytes, the manifest says %llu",
                            f->blob->digest, (unsigned long long)f->size,
                            (unsigned long long)f->blob->size)
               : sw_err_set(err, SW_E_INVALID,
                            "filesystem layer verification failed for digest %s: got %s",
                            f->blob->digest, digest);
}

static void feed_run(void *arg)
{
    struct feed *f = arg;
    const struct pull_layers *p = f->p;
    int r = feed_partial(f, &f->err);

    if (r == 0 && f->size < f->blob->size)
        r = p->from->blob(p->from->arg, f->lane, f->blob->digest, f->blob->size, f->size, on_data,
                          f, &f->err);
    if (r == 0 && feed_check(f, &f->err) == 0) {
        progress_step(p->say, f->blob->digest, "Download complete");
        f->err.code = 0;
    }
    sw_close_ptr(&f->out);
}

/* ---- one layer ------------------------------------------------------------------------------- */

/* Opens and locks the partial file, so that one pull at a time downloads a blob. Returns its
 * descriptor, at offset 0. */
static int open_partial(const struct stage *s, const char *digest, struct sw_err *err)
{
    struct pollfd canceled = { s->cancel_fd, POLLIN, 0 };
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    char path[DISK_PATH_MAX];

    partial_path(s, digest, path);
    fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0)
        return sw_err_errno(err, errno, "open '%s'", path);
    while (flock(fd, LOCK_EX | LOCK_NB) < 0) {
        if (errno != EWOULDBLOCK && errno != EINTR)
            return sw_err_errno(err, errno, "lock '%s'", path);
        if (poll(&canceled, 1, LOCKED_MS) > 0)
            return sw_err_set(err, SW_E_CANCELED, "canceled");
    }
    return sw_steal_fd(&fd);
}

static int unpack_meanwhile(struct stage *s, struct feed *f, const char *diff_id,
                            struct sw_err *err)
{
    int ends[2];
    uv_thread_t thread;
    int r;

    if (pipe2(ends, O_CLOEXEC) < 0)
        return sw_err_errno(err, errno, "unpack layer");
    f->out = ends[1];
    if (uv_thread_create(&thread, feed_run, f) != 0) {
        (void)close(ends[0]);
        sw_close_ptr(&f->out);
        return sw_err_set(err, -EAGAIN, "start a thread");
    }
    r = stage_layer_stream(s, f->blob->digest, ends[0], diff_id, err);
    (void)close(ends[0]);
    if (r < 0)
        child_close(&s->child); /* closes its end of the pipe, which unblocks the download */
    (void)uv_thread_join(&thread);
    return r;
}

static int get_layer(void *arg, struct stage *s, unsigned lane, size_t i, struct sw_err *err)
{
    const struct pull_layers *p = arg;
    const struct manifest_desc *d = &p->manifest->items[i];
    struct disk_layer_meta meta;
    SW_CLEANUP(sw_close_ptr) int file = p->missing[i] ? open_partial(s, d->digest, err) : -1;
    struct feed f = { .p = p,
                      .lane = lane,
                      .blob = d,
                      .file = file,
                      .out = -1,
                      .bar = { p->say, d->digest, "Downloading", d->size, 0 } };
    int r = 0;

    if (file < 0)
        return p->missing[i] ? err->code : 0;
    sw_sha256_init(&f.hash);
    if (stage_layer_is_there(s, d->digest, &meta))
        feed_run(&f);
    else
        r = unpack_meanwhile(s, &f, p->facts->diff_ids[i], err);
    /* A download error takes precedence, since it is the cause of any unpacking error. */
    if (f.err.code != 0 && f.err.code != SW_E_CANCELED) {
        *err = f.err;
        r = err->code;
    } else if (r == 0 && f.err.code != 0) {
        r = sw_err_set(err, SW_E_CANCELED, "canceled");
    }
    if (r == 0)
        progress_step(p->say, d->digest, "Pull complete");
    else if (r != SW_E_CANCELED && !room_is_left(file)) /* a full disk, whichever side noticed it */
        r = sw_err_set(err, -ENOSPC, ROOM_NONE);
    return r;
}

/* ---- all layers ------------------------------------------------------------------------------ */

static bool same_as_before(const struct manifest *m, size_t i)
{
    for (size_t k = 0; k < i; k++)
        if (strcmp(m->items[k].digest, m->items[i].digest) == 0)
            return true;
    return false;
}

static size_t find_missing(struct pull_layers *p)
{
    const struct manifest *m = p->manifest;
    bool *missing = p->missing;
    size_t n = 0;

    for (size_t i = 0; i < m->n_items; i++) {
        missing[i] = !pull_layer_is_there(p->stage, m->items[i].digest) && !same_as_before(m, i);
        n += missing[i];
    }
    for (size_t i = 0; (n > 0 || !p->known) && i < m->n_items; i++)
        if (missing[i] || !same_as_before(m, i))
            progress_step(p->say, m->items[i].digest,
                          missing[i] ? "Pulling fs layer" : "Already exists");
    return n;
}

int pull_layers(struct pull_layers *p, struct staged_blob *blobs, const struct staged_blob **layers,
                struct sw_err *err)
{
    const struct manifest *m = p->manifest;
    int r = find_missing(p) > 0 ? stage_parallel(p->stage, m->n_items, get_layer, p, err) : 0;

    for (size_t i = 0; r == 0 && i < m->n_items; i++) {
        char path[DISK_PATH_MAX];

        partial_path(p->stage, m->items[i].digest, path);
        if (p->missing[i]) {
            r = stage_blob_adopt(p->stage, &blobs[i], path, m->items[i].digest, m->items[i].size,
                                 err);
            layers[i] = &blobs[i];
        }
    }
    return r;
}
