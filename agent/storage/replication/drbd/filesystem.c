/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/replication/drbd/filesystem.h"

#include <endian.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "agent/storage/replication/drbd/image.h"
#include "agent/storage/replication/drbd/program.h"
#include "agent/storage/replication/drbd/replace.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "common/io/size.h"
#include "proto/replica_size.h"

#define BLOCK_BYTES 4096
#define GROUP_BYTES                                                                                \
    ((uint64_t)8 * BLOCK_BYTES * BLOCK_BYTES) /* one block is the bitmap of a block group */

/* The defaults differ between systems, and the other node must be able to check and mount the result. */
static const char features[] =
    "none,has_journal,ext_attr,resize_inode,dir_index,filetype,extent,64bit,"
    "flex_bg,sparse_super,large_file,huge_file,dir_nlink,extra_isize,metadata_csum";

static char *device_path(const struct drbd_device *d)
{
    return sw_asprintf("/dev/drbd%u", d->minor);
}

static char *path_of(const struct drbd_device *d, const char *name)
{
    return sw_asprintf("%s/%s", d->run_dir, name);
}

static int run(const char *const *args, struct sw_err *err)
{
    return program_run(args, -1, DRBD_FS_PROGRAM_S, 0, err);
}

bool drbd_fs_is_mounted(const struct drbd_device *d)
{
    SW_CLEANUP(sw_free_ptr) char *at = path_of(d, DRBD_MOUNT_POINT);
    struct stat st;

    return stat(at, &st) == 0 && st.st_dev == makedev(DRBD_MAJOR, d->minor);
}

bool drbd_fs_usage(const struct drbd_device *d, struct drbd_fs_usage *out)
{
    SW_CLEANUP(sw_free_ptr) char *at = path_of(d, DRBD_MOUNT_POINT);
    struct statvfs fs;

    if (statvfs(at, &fs) < 0)
        return false;
    out->used_bytes = (fs.f_blocks - fs.f_bfree) * fs.f_frsize;
    out->total_bytes = out->used_bytes + fs.f_bavail * fs.f_frsize;
    out->inodes_percent = (unsigned)((fs.f_files - fs.f_ffree) * 100 / SW_MAX(fs.f_files, 1u));
    return true;
}

static uint64_t count_errors(const struct drbd_device *d)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/sys/fs/ext4/drbd%u/errors_count", d->minor);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_err ignored;

    return sw_file_read(path, BLOCK_BYTES, &text, &ignored) == 0 ? sw_uint_or(sw_buf_str(&text), 0)
                                                                 : 0;
}

/* After an error, recent kernels refuse writes without setting ST_RDONLY. */
bool drbd_fs_has_error(const struct drbd_device *d, uint64_t errors)
{
    SW_CLEANUP(sw_free_ptr) char *at = path_of(d, DRBD_MOUNT_POINT);
    struct statvfs fs;

    return count_errors(d) > errors || (statvfs(at, &fs) == 0 && (fs.f_flag & ST_RDONLY) != 0);
}

/* ---- mounting ---- */

static int mount_device(const struct drbd_device *d, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *device = device_path(d);
    SW_CLEANUP(sw_free_ptr) char *at = path_of(d, DRBD_MOUNT_POINT);

    if (sw_dir_make(at, 0700, err) < 0)
        return err->code;
    /* noinit_itable: the inode tables of a new image contain zeros already, and zeroing them flushes.
     * nobarrier: DRBD never completes a flush without data that the disk finishes while the device is
     * suspended, because "resume-io" finds only the requests in its transfer log. No flush is needed:
     * each write is durable when it completes; see set_synchronous() in image.c.
     * Source: Linux, drivers/block/drbd/drbd_req.c, RQ_COMPLETION_SUSP.
     * errors=remount-ro: aborting the journal can lose a write that is being synced, but continuing
     * with corrupt metadata can overwrite any file. */
    return run(PROGRAM_ARGS("mount", "-t", "ext4", "-o",
                            "nodev,noinit_itable,nobarrier,errors=remount-ro", device, at),
               err);
}

/* Does for the tools of ext4 what nobarrier does for a mount: the kernel sends no flushes to a device without
 * a write cache. Since Linux 6.11, DRBD resets this setting when it connects or grows, and changing it can
 * wait for a suspended device. Source: Linux, block/blk-core.c, submit_bio_noacct(). */
static int disable_flushes(const struct drbd_device *d, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *script = sw_asprintf("echo write through >/sys/block/drbd%u/queue/write_cache", d->minor);

    return run(PROGRAM_ARGS("sh", "-c", script), err);
}

/* Reads the superblock from the image, which does not block. Source: Linux, fs/ext4/ext4.h. */
static uint64_t file_system_bytes(const struct drbd_device *d)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/" DRBD_DATA_IMAGE, d->dir);
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_RDONLY | O_DIRECT | O_CLOEXEC);
    _Alignas(BLOCK_BYTES) uint32_t block[BLOCK_BYTES / 4];
    const uint32_t *super = block + 1024 / 4;

    if (fd < 0 || read(fd, block, sizeof(block)) != sizeof(block))
        return 0;
    return ((uint64_t)le32toh(super[0x150 / 4]) << 32 | le32toh(super[0x4 / 4])) * BLOCK_BYTES;
}

static int check(const struct drbd_device *d, bool repair, struct sw_err *err)
{
    enum { CORRECTED = 3, UNCORRECTED = 4 }; /* e2fsck(8) */
    SW_CLEANUP(sw_free_ptr) char *device = device_path(d);
    int status = 0;

    if (program_run_status(PROGRAM_ARGS("e2fsck", repair ? "-fy" : "-p", device), -1,
                           DRBD_FS_PROGRAM_S, CORRECTED, &status, err) == 0)
        return 0;
    if (status & UNCORRECTED)
        err->code = SW_E_CORRUPT;
    return err->code;
}

int drbd_fs_mount(const struct drbd_device *d, bool repair, struct drbd_fs_mounted *out,
                  struct sw_err *err)
{
    struct drbd_root root;
    struct sw_err ignored;
    uint64_t errors;

    if (drbd_fs_unmount(d, err) < 0 || disable_flushes(d, err) < 0 || check(d, repair, err) < 0 ||
        mount_device(d, err) < 0)
        return err->code;
    errors = count_errors(d);
    if (drbd_root_read(d, &root, err) < 0) {
        (void)drbd_fs_unmount(d, &ignored);
        return err->code = SW_E_CORRUPT;
    }
    *out = (struct drbd_fs_mounted){ file_system_bytes(d), errors };
    return 0;
}

int drbd_fs_disable_barriers(const struct drbd_device *d, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *at = path_of(d, DRBD_MOUNT_POINT);

    /* Given only the directory, mount(8) keeps the other options. */
    return run(PROGRAM_ARGS("mount", "-o", "remount,nobarrier", at), err);
}

int drbd_fs_unmount(const struct drbd_device *d, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *at = path_of(d, DRBD_MOUNT_POINT);
    SW_CLEANUP(sw_free_ptr) char *below = path_of(d, DRBD_MOUNT_POINT "/*");

    if (drbd_fs_is_mounted(d) && run(PROGRAM_ARGS("umount", at), err) < 0)
        return err->code;
    /* This detaches the copies of the mount in private mount namespaces, which keep the device open. */
    if (access(at, F_OK) < 0 || run(PROGRAM_ARGS("rmdir", at), err) == 0)
        return 0;
    /* A step that was running when the volume was abandoned may have written below the empty mount point.
     * The search begins in the parent, so -xdev keeps it out of a volume that is mounted there. */
    if (run(PROGRAM_ARGS("find", d->run_dir, "-xdev", "-path", below, "-delete"), err) < 0)
        return err->code;
    return run(PROGRAM_ARGS("rmdir", at), err);
}

int drbd_fs_grow(const struct drbd_device *d, uint64_t bytes, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *device = device_path(d);
    SW_CLEANUP(sw_free_ptr) char *size = sw_asprintf("%lluK", (unsigned long long)bytes / 1024);

    if (disable_flushes(d, err) < 0)
        return err->code;
    return run(PROGRAM_ARGS("resize2fs", device, size), err);
}

/* ---- contents ---- */

int drbd_fs_sync(const char *path, struct sw_err *err)
{
    return run(PROGRAM_ARGS("sync", "--file-system", path), err);
}

/* --archive alone would ignore a failure to copy extended attributes. A cp that outlived swarmd would take the
 * space that the next attempt needs. */
int drbd_fs_copy(const char *from, const char *to, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *contents = sw_asprintf("%s/.", from);
    const char *const *args =
        PROGRAM_ARGS("setpriv", "--pdeathsig=KILL", "cp", "--archive", "--preserve=xattr",
                     "--no-target-directory", contents, to);

    return run(program_exists("setpriv") ? args : args + 2, err) < 0 ? err->code
                                                                     : drbd_fs_sync(to, err);
}

uint64_t drbd_fs_size_for(const char *from)
{
    const struct sw_tree_usage u =
        sw_tree_count(from, UINT64_MAX, sw_mono_ns() + DRBD_FS_MEASURE_S * SW_NS_PER_S);

    return replica_size_for(u.allocated_bytes, u.inodes);
}

/* A resize changes neither the journal nor the inodes per block group, which mke2fs derives from the first size.
 * It reserves group descriptors for 1024 times that size, and beyond that the kernel converts to meta_bg. */
static int make_file_system(const struct drbd_device *d, uint64_t bytes, bool grows,
                            struct sw_err *err)
{
    const unsigned long long groups = (bytes + GROUP_BYTES - 1) / GROUP_BYTES;
    SW_CLEANUP(sw_free_ptr)
    char *inodes = sw_asprintf("-N%llu", groups * (GROUP_BYTES / REPLICA_INODE_BYTES));
    SW_CLEANUP(sw_free_ptr)
    char *journal =
        sw_asprintf("-Jsize=%u", (unsigned)(SW_MIN(bytes / 8, REPLICA_EMPTY_BYTES) / REPLICA_MIB));
    SW_CLEANUP(sw_free_ptr) char *device = device_path(d);
    SW_CLEANUP(sw_free_ptr) char *size = sw_asprintf("%lluK", (unsigned long long)bytes / 1024);
    SW_CLEANUP(sw_free_ptr) char *root = path_of(d, "empty");
    SW_CLEANUP(sw_free_ptr) char *files = path_of(d, "empty/_data");

    if (sw_dir_make(files, 0755, err) < 0)
        return err->code;
    /* If the device had just been removed, mke2fs would create a regular file in /dev, which would hide every
     * later device of that name. An open device cannot be removed. The child opens it, because closing can block. */
    return run(PROGRAM_ARGS("sh", "-c", "exec mke2fs \"$@\" 3<\"$0\"", device, "-q", "-F", "-t",
                            "ext4", "-b", "4096", "-I", "256", "-m", "0", "-O", features, "-E",
                            "nodiscard,lazy_itable_init=1,lazy_journal_init=1", "-d", root,
                            grows ? inodes : "-q", grows ? journal : "-q", device, size),
               err);
}

int drbd_fs_format(const struct drbd_device *d, uint64_t bytes, bool grows, const char *from,
                   struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *files = path_of(d, DRBD_FILES);

    if (drbd_fs_unmount(d, err) < 0 || disable_flushes(d, err) < 0 ||
        make_file_system(d, bytes, grows, err) < 0)
        return err->code;
    if (from == NULL)
        return 0;
    if (mount_device(d, err) < 0 || drbd_fs_copy(from, files, err) < 0)
        return err->code;
    return drbd_fs_unmount(d, err);
}

int drbd_fs_copy_out(const struct drbd_device *d, const char *to, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *files = path_of(d, DRBD_FILES);

    return drbd_fs_copy(files, to, err);
}
