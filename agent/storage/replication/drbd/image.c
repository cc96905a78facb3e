/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/replication/drbd/image.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/loop.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "common/io/file.h"

#define MIB         ((uint64_t)1 << 20)
#define BLOCK_BYTES 4096 /* allows direct I/O on any disk, and is the same on both nodes */
#define LOOP_TRIES  16   /* another process may take a free device first */

int drbd_sysfs_write(const char *path, const char *value, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_WRONLY | O_CLOEXEC);

    if (fd < 0 || write(fd, value, strlen(value)) < 0)
        return sw_err_errno(err, errno, "write '%s'", path);
    return 0;
}

/* ---- files ---- */

/* The superblock, the activity log, and a bitmap with one bit for each 4 KiB. */
static uint64_t metadata_bytes(uint64_t bytes)
{
    return (2 + bytes / 4096 / 8 / MIB) * MIB;
}

/* With this flag ("chattr +S"), a write is durable before either copy acknowledges it. Flushes cannot
 * ensure that: DRBD does not wait for the standby's, and the volume is mounted without them. */
static int set_synchronous(int fd, struct sw_err *err)
{
    int flags = 0;

    if (ioctl(fd, FS_IOC_GETFLAGS, &flags) < 0 ||
        (!(flags & FS_SYNC_FL) && ioctl(fd, FS_IOC_SETFLAGS, &(int){ flags | FS_SYNC_FL }) < 0))
        return sw_err_errno(err, errno, "enable synchronous writes");
    return 0;
}

static int allocate(int fd, uint64_t bytes, struct sw_err *err)
{
    struct statvfs disk;
    struct stat st;

    if (fstat(fd, &st) < 0 || fstatvfs(fd, &disk) < 0)
        return sw_err_errno(err, errno, "stat");
    if ((uint64_t)st.st_size >= bytes) {
        /* A restore of the node's files may have left holes. A full disk is no reason to lose a copy. */
        if ((uint64_t)st.st_blocks * 512 < bytes)
            (void)fallocate(fd, 0, 0, (off_t)bytes);
        return 0;
    }
    /* Otherwise each attempt would fill the disk for a moment. */
    if (bytes - (uint64_t)st.st_size > disk.f_bavail * disk.f_frsize)
        return sw_err_set(err, -ENOSPC, "the disk has only %llu MiB free",
                          (unsigned long long)(disk.f_bavail * disk.f_frsize / MIB));
    if (fallocate(fd, 0, st.st_size, (off_t)bytes - st.st_size) == 0)
        return 0;
    (void)sw_err_errno(err, errno, "allocate");
    return ftruncate(fd, st.st_size) < 0 ? sw_err_errno(err, errno, "truncate") : err->code;
}

static int reserve(int dir, const char *name, uint64_t bytes, bool create, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr)
    int fd = openat(dir, name, O_RDWR | O_CLOEXEC | (create ? O_CREAT : 0), 0600);

    if (fd < 0)
        return sw_err_errno(err, errno, "open %s", name);
    if (allocate(fd, bytes, err) < 0 ||
        (strcmp(name, DRBD_DATA_IMAGE) == 0 && set_synchronous(fd, err) < 0))
        return err->code;
    return fsync(fd) < 0 || fsync(dir) < 0 ? sw_err_errno(err, errno, "sync %s", name) : 0;
}

int drbd_images_reserve(const char *dir, uint64_t bytes, bool create, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0)
        return sw_err_errno(err, errno, "open '%s'", dir);
    /* DRBD refuses an image whose metadata file is too small, so that file grows first. */
    if (reserve(fd, DRBD_META_IMAGE, metadata_bytes(bytes), create, err) < 0 ||
        reserve(fd, DRBD_DATA_IMAGE, bytes, create, err) < 0)
        return sw_err_wrap(err, "reserve %llu MiB", (unsigned long long)(bytes / MIB));
    return 0;
}

/* ---- loop devices ---- */

void drbd_loop_close(struct drbd_loop *loop)
{
    sw_close_ptr(&loop->fd);
    loop->fd = -1;
}

/* Return: the number of the device; -errno. */
static int configure_free_loop(struct drbd_loop *loop, int file)
{
    SW_CLEANUP(sw_close_ptr) int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);
    const int number = control < 0 ? -1 : ioctl(control, LOOP_CTL_GET_FREE);
    const struct loop_config config = { .fd = (uint32_t)file,
                                        .block_size = BLOCK_BYTES,
                                        .info.lo_flags = LO_FLAGS_AUTOCLEAR | LO_FLAGS_DIRECT_IO };

    if (number < 0)
        return -errno;
    drbd_loop_close(loop);
    (void)snprintf(loop->path, sizeof(loop->path), "/dev/loop%d", number);
    loop->fd = open(loop->path, O_RDWR | O_CLOEXEC);
    return loop->fd < 0 || ioctl(loop->fd, LOOP_CONFIGURE, &config) < 0 ? -errno : number;
}

int drbd_loop_open(struct drbd_loop *loop, const char *dir, const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", dir, name);
    SW_CLEANUP(sw_close_ptr) int file = open(path, O_RDWR | O_DIRECT | O_CLOEXEC);
    struct loop_info64 info = { 0 };
    char attribute[64];
    int number = -EBUSY;

    if (file < 0)
        return sw_err_errno(err, errno, "open '%s'", path);
    /* The loop device keeps the lock, so no image is attached twice. */
    if (flock(file, LOCK_EX | LOCK_NB) < 0)
        return sw_err_set(err, -EBUSY, "'%s' is still attached to a loop device", path);
    for (unsigned i = 0; i < LOOP_TRIES && (number == -EBUSY || number == -ENXIO); i++)
        number = configure_free_loop(loop, file);
    if (number < 0)
        return sw_err_errno(err, -number, "attach '%s' to a loop device", path);
    /* With buffered I/O, writing back one dirty page would create another, which can deadlock. */
    if (ioctl(loop->fd, LOOP_GET_STATUS64, &info) < 0 || !(info.lo_flags & LO_FLAGS_DIRECT_IO))
        return sw_err_set(err, SW_E_UNSUPPORTED, "'%s' does not support direct I/O", path);
    /* A page that changes while it is written would differ between the copies. DRBD asks for stable pages,
     * but since Linux 6.11 attaching replaces that setting by the disk's. */
    (void)snprintf(attribute, sizeof(attribute), "/sys/block/loop%d/queue/stable_writes", number);
    if (drbd_sysfs_write(attribute, "1", err) < 0)
        return err->code;
    /* fstrim would give the reserved space away. DRBD inherits this limit. It also makes the kernel
     * write zeros instead of using FALLOC_FL_ZERO_RANGE, for which ext4 ignores "chattr +S". */
    (void)snprintf(attribute, sizeof(attribute), "/sys/block/loop%d/queue/discard_max_bytes",
                   number);
    return drbd_sysfs_write(attribute, "0", err);
}

static int list_loops(unsigned minor, struct sw_strs *names, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/sys/block/drbd%u/slaves", minor);
    SW_CLEANUP(sw_close_ptr) int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const int r = dir < 0 ? -errno : sw_dir_names(dir, names);

    return r < 0 && r != -ENOENT ? sw_err_errno(err, -r, "read '%s'", path) : 0;
}

bool drbd_loops_are_busy(unsigned minor)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    struct sw_err ignored;

    (void)list_loops(minor, &names, &ignored);
    for (size_t i = 0; i < names.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/sys/block/%s/inflight", names.v[i]);
        SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

        /* The numbers of reads and of writes. */
        if (sw_file_read(path, BLOCK_BYTES, &text, &ignored) == 0 &&
            strpbrk(sw_buf_str(&text), "123456789") != NULL)
            return true;
    }
    return false;
}

int drbd_loops_grow(unsigned minor, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

    if (list_loops(minor, &names, err) < 0)
        return err->code;
    for (size_t i = 0; i < names.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *device = sw_asprintf("/dev/%s", names.v[i]);
        SW_CLEANUP(sw_close_ptr) int fd = open(device, O_RDONLY | O_CLOEXEC);

        if (fd < 0 || ioctl(fd, LOOP_SET_CAPACITY) < 0)
            return sw_err_errno(err, errno, "resize %s", device);
    }
    return 0;
}
