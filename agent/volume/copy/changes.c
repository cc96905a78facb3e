/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volume/copy/changes.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <pthread.h>
#include <signal.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "common/base/macro.h"
#include "common/base/time.h"

#define PARALLEL_MIN_BYTES (4 << 20)
#define THREADS_MAX        8
#define CLAIM_CHUNKS       8 /* consecutive chunks for one thread, so that readahead works */

static_assert(COPY_CHUNK / COPY_BLOCK_MIN <= 16, "one bit for each block of a chunk");

/* ---- stamps ---------------------------------------------------------------------------------- */

bool copy_has_stamp(const struct copy_entry *file, const struct stat *st)
{
    return file->stamped && S_ISREG(st->st_mode) && file->stamp.device == st->st_dev &&
           file->stamp.inode == st->st_ino && file->stamp.size == st->st_size &&
           file->stamp.ctime_s == st->st_ctim.tv_sec && file->stamp.ctime_ns == st->st_ctim.tv_nsec;
}

bool copy_fs_has_reliable_ctime(int fd)
{
    struct statfs fs;
    uint32_t type;

    if (fstatfs(fd, &fs) < 0)
        return false;
    type = (uint32_t)fs.f_type;
    return type == EXT4_SUPER_MAGIC || type == XFS_SUPER_MAGIC || type == BTRFS_SUPER_MAGIC ||
           type == F2FS_SUPER_MAGIC;
}

/* The kernel grants a read lease only if nobody has the file open for writing, and a mapping keeps
 * its file open. A writer that comes in the instant before the lease is released makes the kernel
 * send a signal. SIGIO, the default, would end this process; SIGURG is ignored. See fcntl(2). */
enum copy_writers copy_find_writers(int fd)
{
    if (fcntl(fd, F_SETSIG, SIGURG) < 0)
        return COPY_WRITERS_UNKNOWN;
    if (fcntl(fd, F_SETLEASE, F_RDLCK) < 0)
        return errno == EAGAIN ? COPY_WRITERS_SOME : COPY_WRITERS_UNKNOWN;
    (void)fcntl(fd, F_SETLEASE, F_UNLCK);
    return COPY_WRITERS_NONE;
}

bool copy_ctime_is_past(const struct stat *st, const struct timespec *before)
{
    const struct timespec *ctime = &st->st_ctim;
    /* ext4 with small inodes stores whole seconds. */
    const int64_t tick_ns = ctime->tv_nsec == 0 ? 2 * SW_NS_PER_S : COPY_TICK_MS * SW_NS_PER_MS;

    return ctime->tv_sec < before->tv_sec - 2 ||
           (ctime->tv_sec <= before->tv_sec &&
            (before->tv_sec - ctime->tv_sec) * SW_NS_PER_S + before->tv_nsec - ctime->tv_nsec >
                tick_ns);
}

void copy_set_stamp(struct copy_entry *file, const struct stat *st, const struct timespec *before)
{
    file->stamp = (struct copy_stamp){ st->st_dev, st->st_ino, st->st_size, st->st_ctim.tv_sec,
                                       st->st_ctim.tv_nsec };
    file->stamped = copy_ctime_is_past(st, before);
}

/* ---- blocks ---------------------------------------------------------------------------------- */

void copy_run_parallel(void *(*run)(void *arg), void *arg)
{
    const long wanted = sysconf(_SC_NPROCESSORS_ONLN);
    pthread_t threads[THREADS_MAX - 1];
    long n = 0;

    while (n + 1 < SW_MIN(wanted, THREADS_MAX) && pthread_create(&threads[n], NULL, run, arg) == 0)
        n++;
    (void)run(arg);
    while (n > 0)
        (void)pthread_join(threads[--n], NULL);
}

struct search {
    const struct copy_context *c;
    const struct copy_inode *inode;
    const struct copy_entry *file;
    uint16_t *masks; /* each is written by one thread */
    size_t n_chunks;
    atomic_size_t next;
};

static uint16_t compare_chunk(const struct search *s, size_t chunk, uint8_t *buffer)
{
    const uint64_t offset = (uint64_t)chunk * COPY_CHUNK;
    const size_t len = (size_t)SW_MIN(COPY_CHUNK, (uint64_t)s->inode->st.st_size - offset);
    const size_t block = s->c->block_bytes;
    uint8_t digest[SW_KEYED_HASH_BYTES];
    struct sw_err err;
    unsigned mask = 0;

    /* The caller reads the chunk again, and then gets the error itself. */
    if (buffer == NULL || copy_check_cancel(s->c, &err) < 0 ||
        copy_read(s->inode->fd, buffer, len, offset, &err) < 0)
        return UINT16_MAX;
    for (size_t at = 0; at < len; at += block) {
        const uint8_t *now = copy_hash_block(s->c, buffer + at, SW_MIN(block, len - at), digest);

        if (!copy_entry_has_block(s->file, (offset + at) / block, now))
            mask |= SW_BIT(at / block);
    }
    return (uint16_t)mask;
}

static void *compare_chunks(void *arg)
{
    SW_CLEANUP(sw_free_ptr) uint8_t *buffer = sw_malloc(COPY_CHUNK);
    struct search *s = arg;
    size_t first;

    while ((first = atomic_fetch_add(&s->next, CLAIM_CHUNKS)) < s->n_chunks) {
        for (size_t i = first; i < SW_MIN(first + CLAIM_CHUNKS, s->n_chunks); i++)
            s->masks[i] = compare_chunk(s, i, buffer);
    }
    return NULL;
}

uint16_t *copy_find_changes(const struct copy_context *c, const struct copy_inode *i,
                            const struct copy_entry *file)
{
    const uint64_t size = (uint64_t)i->st.st_size;
    struct search s = { .c = c, .inode = i, .file = file };

    /* A file that is mostly holes or mostly new is read faster in one go. */
    if (size < PARALLEL_MIN_BYTES || (uint64_t)file->n_blocks * c->block_bytes < size / 4)
        return NULL;
    s.n_chunks = (size_t)((size + COPY_CHUNK - 1) / COPY_CHUNK);
    s.masks = sw_try_calloc(s.n_chunks, sizeof(*s.masks));
    if (s.masks == NULL)
        return NULL;
    copy_run_parallel(compare_chunks, &s);
    return s.masks;
}
