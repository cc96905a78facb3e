/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/replication/marked.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/storage/replication/drbd/image.h"
#include "agent/storage/replication/drbd/metadata.h"
#include "common/base/alloc.h"
#include "common/crypto/secret.h"
#include "common/io/file.h"
#include "common/io/remove.h"

#define KEPT_DIR "kept"

struct reader {
    _Alignas(DRBD_BLOCK_BYTES) uint8_t block[DRBD_BLOCK_BYTES];
    int (*take)(void *arg, uint64_t number, const uint8_t *block, struct sw_err *err);
    void *arg;
    int image;
};

static int read_block(void *arg, uint64_t number, struct sw_err *err)
{
    struct reader *r = arg;
    const ssize_t n = pread(r->image, r->block, sizeof(r->block), (off_t)number * DRBD_BLOCK_BYTES);

    if (n != sizeof(r->block))
        return sw_err_errno(err, n < 0 ? errno : EIO, "read block %llu",
                            (unsigned long long)number);
    return r->take(r->arg, number, r->block, err);
}

static int read_marked(const char *dir, struct reader *r, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/" DRBD_DATA_IMAGE, dir);
    SW_CLEANUP(sw_close_ptr) int image = open(path, O_RDONLY | O_DIRECT | O_CLOEXEC);

    if (image < 0)
        return sw_err_errno(err, errno, "open '%s'", path);
    r->image = image;
    return drbd_visit_marked(dir, read_block, r, err);
}

static int add_digest(void *arg, uint64_t number, const uint8_t *block, struct sw_err *err)
{
    struct marked_digests *out = arg;
    uint8_t digest[SW_SHA256_BYTES];
    uint64_t start;

    if (out->n == REPLICA_SAMPLES_MAX)
        return sw_err_set(err, -E2BIG, "more than %d blocks are marked", REPLICA_SAMPLES_MAX);
    sw_sha256(block, DRBD_BLOCK_BYTES, digest);
    memcpy(&start, digest, sizeof(start));
    out->v[out->n++] = (le64toh(start) ^ number << 1) | 1;
    return 0;
}

int marked_digest(const char *dir, struct marked_digests *out, struct sw_err *err)
{
    struct reader r = { .take = add_digest, .arg = out };

    out->n = 0;
    return read_marked(dir, &r, err);
}

struct kept_files {
    int image, list;
};

static int keep_block(void *arg, uint64_t number, const uint8_t *block, struct sw_err *err)
{
    const struct kept_files *f = arg;
    const ssize_t n = pwrite(f->image, block, DRBD_BLOCK_BYTES, (off_t)number * DRBD_BLOCK_BYTES);

    if (n != DRBD_BLOCK_BYTES || dprintf(f->list, "%llu\n", (unsigned long long)number) < 0)
        return sw_err_errno(err, n < 0 || n == DRBD_BLOCK_BYTES ? errno : ENOSPC,
                            "keep the blocks that differ");
    return 0;
}

static int create_in(int dir, uint64_t id, const char *suffix)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("%llu.%s", (unsigned long long)id, suffix);

    return openat(dir, name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
}

int marked_keep(const char *dir, uint64_t id, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/" KEPT_DIR, dir);
    SW_CLEANUP(sw_close_ptr) int kept = -1;
    SW_CLEANUP(sw_close_ptr) int image = -1;
    SW_CLEANUP(sw_close_ptr) int list = -1;
    struct kept_files files;
    struct reader r = { .take = keep_block, .arg = &files };

    if (sw_dir_make(path, 0700, err) < 0)
        return err->code;
    if ((kept = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0 ||
        (image = create_in(kept, id, "img")) < 0 || (list = create_in(kept, id, "blocks")) < 0)
        return sw_err_errno(err, errno, "create a file in '%s'", path);
    files = (struct kept_files){ image, list };
    if (read_marked(dir, &r, err) < 0)
        return err->code;
    if (fsync(image) < 0 || fsync(list) < 0 || fsync(kept) < 0)
        return sw_err_errno(err, errno, "sync '%s'", path);
    return 0;
}

int marked_discard(const char *dir, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/" KEPT_DIR, dir);

    return sw_remove_tree(path, err);
}
