/* SPDX-License-Identifier: Apache-2.0
 * memfile.c - see memfile.h and https://www.sqlite.org/vfs.html. */
#include "manager/state/store/memfile.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/macro.h"

#define VFS_NAME    "swarm-memfile"
#define BLOCK_BYTES ((size_t)16 * 1024)

struct memfile_block {
    atomic_uint refs; /* a copy is released on a worker thread */
    uint8_t bytes[BLOCK_BYTES];
};

struct open_file {
    sqlite3_file base;
    struct memfile file;
};

static void unref(struct memfile_block *b)
{
    if (atomic_fetch_sub(&b->refs, 1) == 1)
        sw_free(b);
}

void memfile_fini(struct memfile *f)
{
    for (size_t i = 0; i < f->n_blocks; i++)
        unref(f->blocks[i]);
    sw_free(f->blocks);
    *f = (struct memfile){ 0 };
}

void memfile_read(const struct memfile *f, size_t offset, void *out, size_t len)
{
    for (size_t done = 0, n; done < len; done += n, offset += n) {
        n = SW_MIN(len - done, BLOCK_BYTES - offset % BLOCK_BYTES);
        memcpy((uint8_t *)out + done, f->blocks[offset / BLOCK_BYTES]->bytes + offset % BLOCK_BYTES,
               n);
    }
}

static bool append_block(struct memfile *f)
{
    struct memfile_block *b;

    /* The table doubles at powers of two. */
    if ((f->n_blocks & (f->n_blocks - 1)) == 0 &&
        !sw_array_try_grow(f->blocks, f->n_blocks, f->n_blocks > 0 ? f->n_blocks : 1))
        return false;
    b = sw_try_calloc(1, sizeof(*b));
    if (b == NULL)
        return false;
    atomic_init(&b->refs, 1);
    f->blocks[f->n_blocks++] = b;
    return true;
}

/* Return: block @i, which no copy shares; NULL if memory ran out. */
static struct memfile_block *writable_block(struct memfile *f, size_t i)
{
    struct memfile_block *b;

    while (f->n_blocks <= i) {
        if (!append_block(f))
            return NULL;
    }
    if (atomic_load(&f->blocks[i]->refs) == 1)
        return f->blocks[i];
    b = sw_try_malloc(sizeof(*b));
    if (b == NULL)
        return NULL;
    atomic_init(&b->refs, 1);
    memcpy(b->bytes, f->blocks[i]->bytes, BLOCK_BYTES);
    unref(f->blocks[i]);
    f->blocks[i] = b;
    return b;
}

/* ---- sqlite3_io_methods ---------------------------------------------------------------------- */

static struct memfile *file_of(sqlite3_file *base)
{
    return &sw_container_of(base, struct open_file, base)->file;
}

static int on_close(sqlite3_file *base)
{
    memfile_fini(file_of(base));
    return SQLITE_OK;
}

static int on_read(sqlite3_file *base, void *out, int len, sqlite3_int64 offset)
{
    const struct memfile *f = file_of(base);
    size_t n = (size_t)offset < f->size ? SW_MIN((size_t)len, f->size - (size_t)offset) : 0;

    memfile_read(f, (size_t)offset, out, n);
    memset((uint8_t *)out + n, 0, (size_t)len - n);
    return n == (size_t)len ? SQLITE_OK : SQLITE_IOERR_SHORT_READ;
}

static int on_write(sqlite3_file *base, const void *data, int len, sqlite3_int64 offset)
{
    struct memfile *f = file_of(base);
    size_t at = (size_t)offset;

    for (size_t done = 0, n; done < (size_t)len; done += n, at += n) {
        struct memfile_block *b = writable_block(f, at / BLOCK_BYTES);

        if (b == NULL)
            return SQLITE_IOERR_NOMEM;
        n = SW_MIN((size_t)len - done, BLOCK_BYTES - at % BLOCK_BYTES);
        memcpy(b->bytes + at % BLOCK_BYTES, (const uint8_t *)data + done, n);
    }
    f->size = SW_MAX(f->size, at);
    return SQLITE_OK;
}

/* Only a rollback shortens the file, so its blocks are kept for the next transaction. */
static int on_truncate(sqlite3_file *base, sqlite3_int64 size)
{
    struct memfile *f = file_of(base);

    f->size = SW_MIN(f->size, (size_t)size);
    return SQLITE_OK;
}

static int on_size(sqlite3_file *base, sqlite3_int64 *size)
{
    *size = (sqlite3_int64)file_of(base)->size;
    return SQLITE_OK;
}

/* A file has one connection and no disk, so there is nothing to lock or to sync. */
static int on_lock_or_sync(sqlite3_file *base, int mode)
{
    (void)base;
    (void)mode;
    return SQLITE_OK;
}

static int on_check_lock(sqlite3_file *base, int *locked)
{
    (void)base;
    *locked = 0;
    return SQLITE_OK;
}

static int on_control(sqlite3_file *base, int op, void *arg)
{
    (void)base;
    (void)op;
    (void)arg;
    return SQLITE_NOTFOUND;
}

static int on_sector_size(sqlite3_file *base)
{
    (void)base;
    return 512;
}

static int on_characteristics(sqlite3_file *base)
{
    (void)base;
    return SQLITE_IOCAP_POWERSAFE_OVERWRITE;
}

static const sqlite3_io_methods methods = {
    .iVersion = 1,
    .xClose = on_close,
    .xRead = on_read,
    .xWrite = on_write,
    .xTruncate = on_truncate,
    .xSync = on_lock_or_sync,
    .xFileSize = on_size,
    .xLock = on_lock_or_sync,
    .xUnlock = on_lock_or_sync,
    .xCheckReservedLock = on_check_lock,
    .xFileControl = on_control,
    .xSectorSize = on_sector_size,
    .xDeviceCharacteristics = on_characteristics,
};

/* ---- sqlite3_vfs: every open creates a new file, and no name refers to one ------------------- */

static int on_open(sqlite3_vfs *vfs, const char *name, sqlite3_file *base, int flags,
                   int *out_flags)
{
    (void)vfs;
    (void)name;
    base->pMethods = &methods;
    *file_of(base) = (struct memfile){ 0 };
    if (out_flags != NULL)
        *out_flags = flags;
    return SQLITE_OK;
}

static int on_delete(sqlite3_vfs *vfs, const char *name, int sync)
{
    (void)vfs;
    (void)name;
    (void)sync;
    return SQLITE_OK;
}

static int on_access(sqlite3_vfs *vfs, const char *name, int flags, int *exists)
{
    (void)vfs;
    (void)name;
    (void)flags;
    *exists = 0;
    return SQLITE_OK;
}

static int on_full_path(sqlite3_vfs *vfs, const char *name, int size, char *out)
{
    (void)vfs;
    (void)sqlite3_snprintf(size, out, "%s", name);
    return SQLITE_OK;
}

static void register_vfs(void)
{
    static sqlite3_vfs vfs;
    const sqlite3_vfs *standard = sqlite3_vfs_find(NULL);

    if (standard == NULL)
        return;      /* sqlite3_open_v2() reports the missing VFS */
    vfs = *standard; /* for time and random numbers */
    vfs.zName = VFS_NAME;
    vfs.szOsFile = sizeof(struct open_file);
    vfs.xOpen = on_open;
    vfs.xDelete = on_delete;
    vfs.xAccess = on_access;
    vfs.xFullPathname = on_full_path;
    (void)sqlite3_vfs_register(&vfs, 0);
}

int memfile_open(sqlite3 **out)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    int rc;

    (void)pthread_once(&once, register_vfs);
    rc = sqlite3_open_v2(
        "store", out, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX, VFS_NAME);
    if (rc != SQLITE_OK)
        return rc;
    return sqlite3_exec(*out,
                        "PRAGMA journal_mode = MEMORY; PRAGMA locking_mode = EXCLUSIVE;"
                        "PRAGMA synchronous = OFF; PRAGMA temp_store = MEMORY",
                        NULL, NULL, NULL);
}

int memfile_copy(sqlite3 *db, struct memfile *out)
{
    sqlite3_file *base = NULL;
    const struct memfile *f;

    (void)sqlite3_file_control(db, "main", SQLITE_FCNTL_FILE_POINTER, (void *)&base);
    f = file_of(base);
    out->blocks = sw_try_memdup(f->blocks, f->n_blocks * sizeof(struct memfile_block *));
    if (out->blocks == NULL)
        return -ENOMEM;
    out->n_blocks = f->n_blocks;
    out->size = f->size;
    for (size_t i = 0; i < f->n_blocks; i++)
        (void)atomic_fetch_add(&f->blocks[i]->refs, 1);
    return 0;
}
