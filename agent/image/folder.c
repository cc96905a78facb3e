/* SPDX-License-Identifier: Apache-2.0
 * folder.c - turn an overlayfs upper directory that is no longer mounted into a layer of the store.
 *
 * The directory is packed once, to get the blob and its digest. It is then moved into the store as
 * the unpacked layer, so it need not be extracted again. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/image/stage.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/io/file.h"

/* Above this size the sync starts during packing, so that the build waits less for it later. */
#define LARGE_BYTES ((uint64_t)1 << 20)

/* Reads the tar that swarm-unpack writes into the blob @b. */
static int read_tar(struct stage *s, int from, struct staged_blob *b, struct sw_err *err)
{
    const struct frame_wait wait = { s->cancel_fd, -1 };
    bool large = false;

    for (;;) {
        int r = frame_await(from, &wait, err);
        ssize_t n = r == 0 ? read(from, s->frame.payload, FRAME_MAX) : -1;

        if (r < 0)
            return r;
        if (n == 0)
            return 0;
        if (n < 0 && errno != EINTR)
            return sw_err_errno(err, errno, "read a layer");
        r = n > 0 ? stage_blob_add(b, s->frame.payload, (size_t)n, err) : 0;
        if (r < 0)
            return r;
        if (!large && b->size > LARGE_BYTES) {
            large = true;
            disk_sync_ahead(s->dir);
        }
    }
}

static int pack(struct stage *s, int dir, int opaque, struct staged_blob *b,
                struct frame_totals *totals, struct sw_err *err)
{
    struct child_job job = {
        .job = UNPACK_COPY_OUT, .in = dir, .root = opaque, .flags = UNPACK_DIFF, .limits = s->limits
    };
    int tar[2];
    int r = s->child.pid == 0 ? child_open(&s->child, s->program, err) : 0;

    if (r < 0 || pipe2(tar, O_CLOEXEC) < 0)
        return r < 0 ? r : sw_err_errno(err, errno, "read a layer");
    job.out = tar[1];
    r = child_start(&s->child, &job, err);
    (void)close(tar[1]);
    if (r == 0)
        r = read_tar(s, tar[0], b, err);
    (void)close(tar[0]);
    if (r == 0)
        r = stage_read(s, err);
    if (r == 0 && !frame_unpack_totals(&s->frame, totals))
        r = sw_err_set(err, SW_E_PROTOCOL, "archive reader sent a malformed result");
    return r == 0 ? child_wait(&s->child, s->cancel_fd, err) : r;
}

/* After canceling, the caller deletes the directory. If there has been no cancellation yet, what
 * was packed and moved is complete. */
static int check_not_canceled(const struct stage *s, struct sw_err *err)
{
    struct pollfd p = { .fd = s->cancel_fd, .events = POLLIN };

    return poll(&p, 1, 0) > 0 ? sw_err_set(err, SW_E_CANCELED, "canceled") : 0;
}

int stage_folder(struct stage *s, const char *upper, int (*opaque_of)(int dir, struct sw_err *err),
                 struct staged_blob *b, struct sw_err *err)
{
    struct disk_layer_meta meta = { "", 0 };
    char layer[DISK_PATH_MAX];
    char fs[DISK_PATH_MAX + 8];
    struct frame_totals totals = { 0 };
    SW_CLEANUP(sw_close_ptr) int opaque = -1;
    SW_CLEANUP(sw_close_ptr) int dir = -1;
    int r = sw_dir_make(upper, 0755, err); /* missing if the command never started */

    if (r < 0)
        return r;
    dir = open(upper, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (dir < 0)
        return sw_err_errno(err, errno, "open a layer");
    opaque = opaque_of(dir, err);
    if (opaque < 0)
        return opaque;
    r = stage_blob_begin(s, b, err);
    if (r == 0)
        r = pack(s, dir, opaque, b, &totals, err);
    if (r == 0)
        r = stage_blob_end(b, err);
    sw_close_ptr(&b->fd);
    if (r < 0 || stage_layer_is_there(s, b->digest, &meta))
        return r;
    /* The root gets the owner and mode that unpacking would give it: changes to "/" are not part of a layer. */
    (void)!fchown(dir, 0, 0);
    (void)fchmod(dir, 0755);
    meta.bytes = totals.bytes;
    strcpy(meta.diff_id, b->digest);
    if (stage_layer_new(s, b->digest, layer, err) < 0)
        return err->code;
    snprintf(fs, sizeof(fs), "%s/fs", layer);
    if (rename(upper, fs) == 0)
        r = stage_layer_keep(s, b->digest, &meta, err);
    else if (errno != EXDEV) /* on another file system, the layer is unpacked as usual */
        r = sw_err_errno(err, errno, "move '%s'", upper);
    return r == 0 ? check_not_canceled(s, err) : r;
}
