/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/base/disk/space.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"

#define MIB ((uint64_t)1 << 20)

#define HYSTERESIS_PERCENT 3
#define RECOVERY_FACTOR    4 /* a full file system needs this multiple of its limit to recover */
#define MIN_BYTES          (2 * MIB)
#define MIN_INODES         ((uint64_t)64)
/* A program that gets ENOSPC often deletes its unfinished file, such as a WAL segment of 16 MiB. */
#define FULL_BYTES_MAX (32 * MIB)
/* More than any file system counts as free and yet withholds from root. */
#define WITHHELD_BYTES_MAX (1024 * MIB)

#define TEMPORARY_DEVICES_MAX 64 /* on further ones, temporary files count like others */

static struct {
    _Atomic dev_t device; /* 0: unused */
    _Atomic int64_t of[DISK_RESOURCES];
} temporary[TEMPORARY_DEVICES_MAX];

void disk_add_temporary(dev_t device, enum disk_resource r, int64_t amount)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(temporary); i++) {
        dev_t found = 0;

        if (atomic_compare_exchange_strong(&temporary[i].device, &found, device) ||
            found == device) {
            temporary[i].of[r] += amount;
            return;
        }
    }
}

static void find_temporary(const char *path, struct disk_space *space)
{
    struct stat st;

    if (stat(path, &st) < 0)
        return;
    for (size_t i = 0; i < SW_ARRAY_LEN(temporary); i++) {
        for (enum disk_resource r = 0; temporary[i].device == st.st_dev && r < DISK_RESOURCES; r++)
            space->of[r].temporary = (uint64_t)temporary[i].of[r];
    }
}

unsigned disk_percent(const struct disk_amount *a)
{
    uint64_t total = a->total, available = a->available;

    for (; total > UINT64_MAX / 100; total /= 2)
        available /= 2;
    return total == 0 ? 0 : 100 - (unsigned)(available * 100 / total);
}

/* ext4 counts blocks as free that it keeps for its own metadata, so only an attempt can tell. */
static bool root_can_allocate(const char *dir, uint64_t free_bytes, uint64_t bytes)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;

    if (free_bytes < bytes || free_bytes > WITHHELD_BYTES_MAX)
        return free_bytes >= bytes;
    fd = open(dir, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    return (fd >= 0 && fallocate(fd, 0, 0, (off_t)bytes) == 0) ||
           (errno != ENOSPC && errno != EDQUOT);
}

static uint64_t with_hysteresis(uint64_t limit, bool crossed)
{
    return crossed ? RECOVERY_FACTOR * limit : limit;
}

static enum disk_level level_for_users(const struct disk_amount *a, enum disk_level was,
                                       uint64_t full_limit, unsigned threshold_percent)
{
    struct disk_amount lasting = *a;

    /* The temporary amount is an upper bound, so it must not resolve a problem. */
    if (was == DISK_FINE)
        lasting.available = SW_MIN(a->available + a->temporary, a->total);
    /* An empty file system is not full, however small it is. */
    full_limit = SW_MIN(full_limit, a->total / (2 * RECOVERY_FACTOR));
    if (a->available < with_hysteresis(full_limit, was >= DISK_FULL))
        return DISK_FULL;
    if (a->total > 0 && threshold_percent < 100 &&
        disk_percent(&lasting) + (was >= DISK_FILLING ? HYSTERESIS_PERCENT : 0) >=
            threshold_percent)
        return DISK_FILLING;
    return DISK_FINE;
}

static void judge(const struct disk_query *q, const struct statvfs *fs,
                  const struct disk_space *was, struct disk_space *is)
{
    const enum disk_level bytes_were = was->of[DISK_BYTES].level;
    const enum disk_level inodes_were = was->of[DISK_INODES].level;
    const uint64_t min_bytes = with_hysteresis(MIN_BYTES, bytes_were == DISK_EXHAUSTED);
    const uint64_t min_inodes = with_hysteresis(MIN_INODES, inodes_were == DISK_EXHAUSTED);
    struct disk_amount *bytes = &is->of[DISK_BYTES], *inodes = &is->of[DISK_INODES];
    const uint64_t full_bytes = SW_MIN(SW_MAX(bytes->total / 100, MIN_BYTES), FULL_BYTES_MAX);

    bytes->level = level_for_users(bytes, bytes_were, full_bytes, q->threshold_percent);
    inodes->level = level_for_users(inodes, inodes_were, MIN_INODES, q->threshold_percent);
    if (!q->holds_state)
        return;
    if (inodes->total > 0 && fs->f_ffree < min_inodes)
        inodes->level = DISK_EXHAUSTED;
    /* Without an inode, the attempt would fail whatever the number of free blocks. */
    if (bytes->total > 0 && bytes->available < min_bytes && inodes->level != DISK_EXHAUSTED &&
        !root_can_allocate(q->path, (uint64_t)fs->f_bfree * fs->f_frsize, min_bytes))
        bytes->level = DISK_EXHAUSTED;
}

int disk_space_measure(const struct disk_query *q, struct disk_space *space, struct sw_err *err)
{
    struct disk_space is = { 0 };
    struct statvfs fs;
    uint64_t used_blocks;

    find_temporary(q->path, &is);
    if (statvfs(q->path, &fs) < 0)
        return sw_err_errno(err, errno, "statfs");
    used_blocks = fs.f_blocks - SW_MIN(fs.f_bfree, fs.f_blocks);
    is.of[DISK_BYTES].available = (uint64_t)SW_MIN(fs.f_bavail, fs.f_blocks) * fs.f_frsize;
    is.of[DISK_BYTES].total = used_blocks * fs.f_frsize + is.of[DISK_BYTES].available;
    is.of[DISK_INODES].available = SW_MIN(fs.f_favail, fs.f_files);
    is.of[DISK_INODES].total = fs.f_files;
    if ((fs.f_flag & ST_RDONLY) == 0)
        judge(q, &fs, space, &is);
    *space = is;
    return 0;
}
