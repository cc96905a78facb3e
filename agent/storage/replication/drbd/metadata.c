/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/replication/drbd/metadata.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "agent/storage/replication/drbd/image.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"

#define SECTOR_BYTES 512
#define MAGIC_CLEAN  0x8374026bu
#define MAGIC_IN_USE 0x8374026cu
#define CHUNK_BYTES  ((size_t)16 * DRBD_BLOCK_BYTES)

struct superblock { /* big endian */
    _Alignas(DRBD_BLOCK_BYTES) uint64_t device_sectors;
    uint64_t current_uuid, bitmap_uuid, history_uuids[2];
    uint64_t device_uuid, reserved;
    uint32_t flags, magic, metadata_sectors, log_sector, log_extents, bitmap_sector, bytes_per_bit;
};

/* The loop device bypasses the page cache. The caller closes @fd, also after a failure. */
static int open_metadata(const char *dir, int *fd, struct superblock *super, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/" DRBD_META_IMAGE, dir);
    ssize_t n;

    *fd = open(path, O_RDONLY | O_DIRECT | O_CLOEXEC);
    n = *fd < 0 ? -1 : read(*fd, super, sizeof(*super));
    if (n < 0)
        return sw_err_errno(err, errno, "read '%s'", path);
    if (n != sizeof(*super) || be32toh(super->bytes_per_bit) != DRBD_BLOCK_BYTES ||
        (be32toh(super->magic) != MAGIC_CLEAN && be32toh(super->magic) != MAGIC_IN_USE))
        return sw_err_set(err, SW_E_CORRUPT, "'%s' is not metadata of DRBD 8.4", path);
    return 0;
}

int drbd_read_generation(const char *dir, uint64_t *generation, uint64_t *parent,
                         struct sw_err *err)
{
    struct superblock super = { 0 };
    SW_CLEANUP(sw_close_ptr) int fd = -1;

    if (open_metadata(dir, &fd, &super, err) < 0)
        return err->code;
    *generation = be64toh(super.current_uuid) & ~(uint64_t)1;
    *parent = be64toh(super.bitmap_uuid) & ~(uint64_t)1;
    return 0;
}

int drbd_visit_marked(const char *dir, int (*visit)(void *arg, uint64_t block, struct sw_err *err),
                      void *arg, struct sw_err *err)
{
    struct superblock super = { 0 };
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    _Alignas(DRBD_BLOCK_BYTES) uint8_t bits[CHUNK_BYTES];
    uint64_t blocks, start;

    if (open_metadata(dir, &fd, &super, err) < 0)
        return err->code;
    blocks = be64toh(super.device_sectors) / (DRBD_BLOCK_BYTES / SECTOR_BYTES);
    start = (uint64_t)be32toh(super.bitmap_sector) * SECTOR_BYTES;
    for (uint64_t first = 0; first < blocks; first += CHUNK_BYTES * 8) {
        const uint64_t count = SW_MIN(blocks - first, CHUNK_BYTES * 8);
        const ssize_t n = pread(fd, bits, sizeof(bits), (off_t)(start + first / 8));

        if (n < 0 || (uint64_t)n * 8 < count)
            return sw_err_errno(err, n < 0 ? errno : EIO, "read DRBD's bitmap in '%s'", dir);
        for (uint64_t i = 0; i < count; i++) {
            if ((bits[i / 8] >> i % 8 & 1) && visit(arg, first + i, err) < 0)
                return err->code;
        }
    }
    return 0;
}
