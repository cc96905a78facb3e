/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/disk.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/fd.h"
#include "common/base/id.h"
#include "common/crypto/secret.h"
#include "common/io/file.h"
#include "common/io/remove.h"
#include "common/io/work.h"

int disk_remove_tree(const char *path, struct sw_err *err)
{
    if (unlink(path) == 0 || errno == ENOENT)
        return 0;
    return sw_remove_tree(path, err);
}

/* The kernel reports a failed writeback to one syncfs() only, and not to descriptors opened
 * afterwards. So an error seen by the background sync is saved for the next disk_sync(). */
static pthread_mutex_t ahead_lock = PTHREAD_MUTEX_INITIALIZER;
static int ahead_errno; /* under the lock */
static atomic_bool syncing;

int disk_sync(const char *path, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int failed;

    if (fd < 0 || syncfs(fd) < 0)
        return sw_err_errno(err, errno, "sync '%s'", path);
    (void)pthread_mutex_lock(&ahead_lock);
    failed = ahead_errno;
    ahead_errno = 0;
    (void)pthread_mutex_unlock(&ahead_lock);
    return failed != 0 ? sw_err_errno(err, failed, "sync '%s'", path) : 0;
}

static void sync_thread(void *arg)
{
    const int fd = (int)(intptr_t)arg;

    (void)pthread_mutex_lock(&ahead_lock);
    if (syncfs(fd) < 0)
        ahead_errno = errno;
    (void)pthread_mutex_unlock(&ahead_lock);
    (void)close(fd);
    atomic_store(&syncing, false);
}

void disk_sync_ahead(const char *path)
{
    int fd;

    if (atomic_exchange(&syncing, true))
        return;
    fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd >= 0 && sw_work_detach(sync_thread, (void *)(intptr_t)fd) == 0)
        return;
    sw_close_ptr(&fd);
    atomic_store(&syncing, false);
}

bool disk_exists(const char *path)
{
    struct stat st;

    return lstat(path, &st) == 0;
}

void disk_blob_path(const char *dir, const char *digest, char *out, size_t size)
{
    snprintf(out, size, "%s/blobs/sha256/%s", dir, digest + 7);
}

void disk_empty_path(const char *dir, char *out, size_t size)
{
    snprintf(out, size, "%s/empty", dir);
}

void disk_layer_path(const char *dir, const char *digest, char *out, size_t size)
{
    snprintf(out, size, "%s/layer/%s", dir, digest + 7);
}

void disk_no_layers_path(const char *dir, char *out, size_t size)
{
    (void)snprintf(out, size, "%s/no-layers", dir);
}

void disk_digest_end(struct sw_sha256 *hash, char out[IMAGE_DIGEST_LEN + 1])
{
    uint8_t sha256[SW_SHA256_BYTES];

    sw_sha256_final(hash, sha256);
    strcpy(out, "sha256:");
    sw_hex(sha256, sizeof(sha256), out + strlen(out));
}

void disk_digest(const void *data, size_t n, char out[IMAGE_DIGEST_LEN + 1])
{
    struct sw_sha256 hash;

    sw_sha256_init(&hash);
    sw_sha256_add(&hash, data, n);
    disk_digest_end(&hash, out);
}

/* The hashed text is not a valid tar, so no layer's blob can have the same digest. */
void disk_chain_add(char chain[IMAGE_DIGEST_LEN + 1], const char *digest)
{
    char text[2 * IMAGE_DIGEST_LEN + 2];

    (void)snprintf(text, sizeof(text), "%s %s", chain, digest);
    disk_digest(text, strlen(text), chain);
}

enum layer_format disk_layer_format(const char *dir, const char *digest, const char *diff_id)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    char path[DISK_PATH_MAX];
    uint8_t magic[4];

    if (strcmp(digest, diff_id) == 0)
        return LAYER_TAR;
    disk_blob_path(dir, digest, path, sizeof(path));
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || read(fd, magic, sizeof(magic)) != sizeof(magic))
        return LAYER_OTHER;
    if (magic[0] == 0x1f && magic[1] == 0x8b)
        return LAYER_GZIP;
    /* RFC 8878: a frame, or a skippable frame */
    return memcmp(magic, "\x28\xb5\x2f\xfd", 4) == 0 ||
                   (magic[0] >> 4 == 5 && memcmp(magic + 1, "\x2a\x4d\x18", 3) == 0)
               ? LAYER_ZSTD
               : LAYER_OTHER;
}

int disk_read_document(const char *dir, const char *digest, struct sw_buf *out, struct sw_err *err)
{
    char path[DISK_PATH_MAX];
    int r;

    disk_blob_path(dir, digest, path, sizeof(path));
    r = sw_file_read(path, MANIFEST_JSON_MAX, out, err);
    return r == SW_FILE_ABSENT ? sw_err_set(err, SW_E_NOT_FOUND, "no blob %s", digest) : r;
}

int disk_layer_meta_read(const char *layer_path, struct disk_layer_meta *out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    char path[DISK_PATH_MAX + 8];
    struct disk_layer_meta m = { "", 0 };
    unsigned long long bytes;
    int r;

    snprintf(path, sizeof(path), "%s/meta", layer_path);
    r = sw_file_read(path, 256, &text, err);
    if (r < 0)
        return r;
    if (r == SW_FILE_ABSENT)
        return sw_err_set(err, SW_E_NOT_FOUND, "no layer '%s'", layer_path);
    if (sscanf(sw_buf_str(&text), "%71s %llu", m.diff_id, &bytes) != 2 ||
        !image_digest_is_valid(m.diff_id))
        return sw_err_set(err, SW_E_CORRUPT, "'%s' is damaged", path);
    m.bytes = bytes;
    *out = m;
    return 0;
}

int disk_layer_meta_write(const char *layer_path, const struct disk_layer_meta *meta,
                          struct sw_err *err)
{
    char path[DISK_PATH_MAX + 8];
    char text[128];
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    int r;
    int n =
        snprintf(text, sizeof(text), "%s %llu\n", meta->diff_id, (unsigned long long)meta->bytes);

    snprintf(path, sizeof(path), "%s/meta", layer_path);
    fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    r = fd < 0 ? -errno : sw_write_all(fd, text, (size_t)n);
    return r < 0 ? sw_err_errno(err, -r, "write '%s'", path) : 0;
}
