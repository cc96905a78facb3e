/* SPDX-License-Identifier: Apache-2.0 */
#include "common/pax/file.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>
#ifdef __linux__
#include <linux/fs.h> /* SEEK_DATA, also without _GNU_SOURCE */
#include <sys/xattr.h>
#endif

#include "common/base/macro.h"
#include "common/pax/xattr.h"

#define STAT_BLOCK 512 /* the unit of st_blocks */
#define SMALL_FILE_BYTES                                                                           \
    65536 /* if all of it is allocated, the search is not worth its two system calls */

static void add_extent(struct sw_buf *extents, off_t begin, off_t end)
{
    const struct pax_extent x = { (uint64_t)begin, (uint64_t)(end - begin) };

    sw_buf_add(extents, &x, sizeof(x));
}

/* Extents are widened to whole blocks, because GNU tar reads each from a new block. */
static int search_extents(int fd, off_t size, struct sw_buf *extents)
{
    for (off_t at = 0; at < size;) {
        off_t begin = lseek(fd, at, SEEK_DATA);
        off_t end = begin < 0 ? begin : lseek(fd, begin, SEEK_HOLE);

        if ((end < 0 && errno == ENXIO) || begin >= size)
            break;
        /* On macOS, a file system without holes refuses the search. */
        if (end < 0 && errno != EINVAL && errno != ENOTTY && errno != ENOTSUP)
            return -errno;
        if (end < 0) {
            add_extent(extents, at, size);
            break;
        }
        begin -= begin % PAX_BLOCK;
        end = SW_MAX(end, begin + 1);
        at = SW_MIN(size, end + (-end & (off_t)(PAX_BLOCK - 1)));
        add_extent(extents, begin, at);
    }
    return 0;
}

int pax_find_extents(struct pax_entry *e, int fd, struct sw_buf *storage)
{
    const off_t size = e->st->st_size;
    int r = 0;

    sw_buf_clear(storage);
    if (size > 0 && size <= SMALL_FILE_BYTES && e->st->st_blocks * STAT_BLOCK >= size)
        add_extent(storage, 0, size);
    else
        r = search_extents(fd, size, storage);
    if (r < 0 || sw_buf_failed(storage))
        return r < 0 ? r : -ENOMEM;
    e->extents = (const struct pax_extent *)(const void *)storage->data;
    e->n_extents = storage->len / sizeof(*e->extents);
    e->sparse = e->n_extents == 1 ? e->extents[0].len < (uint64_t)size : size > 0;
    return 0;
}

int pax_read_xattrs([[maybe_unused]] const char *path, struct sw_buf *records)
{
    sw_buf_clear(records);
#ifdef __linux__
    static char names[XATTR_LIST_MAX];
    static uint8_t value[XATTR_SIZE_MAX];
    /* Most files have none, and the kernel allocates as many bytes as it is offered. */
    ssize_t len = llistxattr(path, NULL, 0);

    if (len > 0)
        len = llistxattr(path, names, sizeof(names));
    if (len < 0)
        return errno == ENOTSUP ? 0 : -errno;
    for (const char *name = names; name < names + len; name += strlen(name) + 1) {
        ssize_t n;

        if (!xattr_is_portable(name))
            continue;
        n = lgetxattr(path, name, value, sizeof(value));
        if (n >= 0)
            pax_add_xattr(records, name, value, (size_t)n);
        else if (errno != ENODATA)
            return -errno;
    }
#endif
    return 0;
}
