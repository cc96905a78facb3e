/* SPDX-License-Identifier: Apache-2.0
 * local_file.c - bring the local copy of one regular file up to date.
 *
 * A small file is rewritten. A large one is cloned if the file system can do that. Otherwise the file
 * KEY.digests has a digest of each block of the copy, so that a later pass reads only the source and
 * writes only the changed blocks. A block of zeros is a hole, and its digest is all zero. */
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "agent/volume/copy/local_priv.h"
#include "common/base/macro.h"

#define BLOCK_BYTES    ((size_t)64 << 10)
#define SEGMENT_BLOCKS 256 /* one thread reads these in a row, so that readahead works */
#define SEGMENT_BYTES  (SEGMENT_BLOCKS * BLOCK_BYTES)

struct update {
    struct local_copy *c;
    const struct local_file *f;
    uint64_t size;
    int digests;
    _Atomic uint64_t next; /* the offset of the first segment that no thread has taken */
    atomic_bool failed;
    struct sw_err err; /* written by the thread that sets @failed */
};

static int write_at(struct local_copy *c, int fd, const uint8_t *p, size_t len, uint64_t offset,
                    struct sw_err *err)
{
    if (local_reserve(c, len, err) < 0)
        return err->code;
    for (size_t done = 0; done < len;) {
        const ssize_t n = pwrite(fd, p + done, len - done, (off_t)(offset + done));

        if (n < 0 && errno != EINTR)
            return sw_err_errno(err, errno, "write the local copy");
        done += n > 0 ? (size_t)n : 0;
    }
    return 0;
}

static int resize(int fd, uint64_t size, struct sw_err *err)
{
    return ftruncate(fd, (off_t)size) < 0 ? sw_err_errno(err, errno, "resize the local copy") : 0;
}

/* ---- block by block -------------------------------------------------------------------------- */

/* The digest leaves out trailing zeros, so it stays valid when the copy is extended. */
static int update_block(const struct update *u, uint64_t offset, uint8_t *buffer, uint8_t *digest,
                        struct sw_err *err)
{
    const size_t len = (size_t)SW_MIN(BLOCK_BYTES, u->size - offset);
    uint8_t now[SW_KEYED_HASH_BYTES] = { 0 };
    size_t used;

    if (copy_read(u->f->source->fd, buffer, len, offset, err) < 0)
        return err->code;
    used = copy_trim_zeros(buffer, len);
    if (used > 0)
        sw_keyed_hash(&u->c->hash, buffer, used, now);
    if (memcmp(now, digest, sizeof(now)) == 0)
        return 0;
    memcpy(digest, now, sizeof(now));
    if (used == 0 && fallocate(u->f->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)offset,
                               (off_t)len) == 0)
        return 0;
    return write_at(u->c, u->f->fd, buffer, len, offset, err);
}

static int update_segment(const struct update *u, uint64_t offset, uint8_t *buffer,
                          struct sw_err *err)
{
    const uint64_t len = SW_MIN(SEGMENT_BYTES, u->size - offset);
    const size_t n_blocks = (size_t)((len + BLOCK_BYTES - 1) / BLOCK_BYTES);
    const size_t digests_len = n_blocks * SW_KEYED_HASH_BYTES;
    const uint64_t digests_at = offset / BLOCK_BYTES * SW_KEYED_HASH_BYTES;
    uint8_t before[SEGMENT_BLOCKS * SW_KEYED_HASH_BYTES], after[sizeof(before)];

    if (local_check_cancel(u->c, err) < 0 ||
        copy_read(u->digests, before, digests_len, digests_at, err) < 0)
        return err->code;
    if (copy_trim_zeros(before, digests_len) == 0 &&
        copy_skip_hole(u->f->source, offset) >= offset + len)
        return 0;
    memcpy(after, before, digests_len);
    for (size_t i = 0; i < n_blocks; i++) {
        if (update_block(u, offset + i * BLOCK_BYTES, buffer, after + i * SW_KEYED_HASH_BYTES,
                         err) < 0)
            return err->code;
    }
    if (memcmp(before, after, digests_len) == 0)
        return 0;
    /* Too many dirty pages would make the kernel throttle the final pass, and the containers too. */
    if (u->f->start_writeback)
        (void)sync_file_range(u->f->fd, (off_t)offset, (off_t)len, SYNC_FILE_RANGE_WRITE);
    return write_at(u->c, u->digests, after, digests_len, digests_at, err);
}

static void *update_segments(void *arg)
{
    SW_CLEANUP(sw_free_ptr) uint8_t *buffer = sw_malloc(BLOCK_BYTES);
    struct update *u = arg;
    struct sw_err err;
    uint64_t offset;

    while (!u->failed && (offset = atomic_fetch_add(&u->next, SEGMENT_BYTES)) < u->size) {
        if (update_segment(u, offset, buffer, &err) < 0 && !atomic_exchange(&u->failed, true))
            u->err = err;
    }
    return NULL;
}

static int update_blocks(struct local_copy *c, const struct local_file *f, int digests,
                         struct sw_err *err)
{
    const uint64_t size = (uint64_t)f->source->st.st_size;
    struct update u = { .c = c, .f = f, .size = size, .digests = digests };

    if (resize(f->fd, size, err) < 0 ||
        resize(digests, (size + BLOCK_BYTES - 1) / BLOCK_BYTES * SW_KEYED_HASH_BYTES, err) < 0)
        return err->code;
    if (size > SEGMENT_BYTES)
        copy_run_parallel(update_segments, &u);
    else
        (void)update_segments(&u);
    if (u.failed)
        *err = u.err;
    return u.err.code;
}

/* ---- whole files ----------------------------------------------------------------------------- */

static int update_large(struct local_copy *c, const struct local_file *f, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("%s.digests", f->key);
    SW_CLEANUP(sw_close_ptr) int digests = -1;

    /* If the copy is new or small, any digests are those of a former file with this inode number. */
    if (f->old_size <= LOCAL_SMALL_BYTES && unlinkat(f->inodes, name, 0) < 0 && errno != ENOENT)
        return sw_err_errno(err, errno, "remove the digests of the local copy");
    digests = openat(f->inodes, name, O_RDWR | O_CLOEXEC);
    if (digests < 0 && errno == ENOENT) {
        if (f->old_size > 0 && resize(f->fd, 0, err) < 0)
            return err->code;
        if (ioctl(f->fd, FICLONE, f->source->fd) == 0)
            return 0;
        /* A clone can fail halfway. */
        if (lseek(f->fd, 0, SEEK_END) != 0 && resize(f->fd, 0, err) < 0)
            return err->code;
        digests = openat(f->inodes, name, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    }
    if (digests < 0)
        return sw_err_errno(err, errno, "open the digests of the local copy");
    return update_blocks(c, f, digests, err);
}

int local_file_update(struct local_copy *c, const struct local_file *f, struct sw_err *err)
{
    const uint64_t size = (uint64_t)f->source->st.st_size;
    SW_CLEANUP(sw_free_ptr) uint8_t *buffer = NULL;

    if (size > LOCAL_SMALL_BYTES)
        return update_large(c, f, err);
    buffer = sw_malloc((size_t)size + 1);
    if ((f->old_size > size && resize(f->fd, size, err) < 0) ||
        copy_read(f->source->fd, buffer, (size_t)size, 0, err) < 0)
        return err->code;
    return write_at(c, f->fd, buffer, (size_t)size, 0, err);
}
