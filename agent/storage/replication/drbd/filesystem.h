/* SPDX-License-Identifier: Apache-2.0
 * filesystem.h - the ext4 file system on a DRBD device.
 *
 * These functions block for as long as the device is suspended. The I/O is done by child processes: a
 * thread in uninterruptible sleep would keep swarmd from exiting, and only the next swarmd could resume
 * the device. They return 0, -errno or an error of program_run(). */
#ifndef SWARM_AGENT_STORAGE_REPLICATION_DRBD_FILESYSTEM_H
#define SWARM_AGENT_STORAGE_REPLICATION_DRBD_FILESYSTEM_H

#include "agent/storage/replication/drbd/device.h"

/* Below drbd_device.run_dir. Containers get a subdirectory, so that they do not see lost+found and
 * nothing exists at its path while the file system is not mounted. */
#define DRBD_MOUNT_POINT "mnt"
#define DRBD_FILES       DRBD_MOUNT_POINT "/_data"

#define DRBD_FS_PROGRAM_S (24 * 3600) /* the work of the programs grows with the volume */
#define DRBD_FS_MEASURE_S 600

struct drbd_fs_usage {
    uint64_t used_bytes, total_bytes;
    unsigned inodes_percent;
};

struct drbd_fs_mounted {
    uint64_t bytes;  /* the size of the file system; 0 if unknown */
    uint64_t errors; /* that its superblock has recorded so far */
};

/** drbd_fs_is_mounted(), drbd_fs_has_error(), drbd_fs_usage() - these do no I/O, so the event loop may
 * call them. @errors: from drbd_fs_mount(). */
bool drbd_fs_is_mounted(const struct drbd_device *d);
bool drbd_fs_has_error(const struct drbd_device *d, uint64_t errors);
bool drbd_fs_usage(const struct drbd_device *d, struct drbd_fs_usage *out);

/** drbd_fs_format() - create a file system of @bytes, with the files of the directory @from unless that
 * is NULL. It is synced and not mounted afterwards. @grows: lay it out for a much larger size. */
[[nodiscard]] int drbd_fs_format(const struct drbd_device *d, uint64_t bytes, bool grows,
                                 const char *from, struct sw_err *err);
/** drbd_fs_mount() - replay the journal, check the file system if it has had an error, and mount it.
 * @repair: check all of it, and make also those corrections that can lose files. Without it, the need for
 * one is SW_E_CORRUPT. */
[[nodiscard]] int drbd_fs_mount(const struct drbd_device *d, bool repair,
                                struct drbd_fs_mounted *out, struct sw_err *err);
/** drbd_fs_disable_barriers() - remount with "nobarrier", which drbd_fs_mount() sets too. The file system
 * may be in use. */
[[nodiscard]] int drbd_fs_disable_barriers(const struct drbd_device *d, struct sw_err *err);
/** drbd_fs_unmount() - does nothing if it is not mounted. */
[[nodiscard]] int drbd_fs_unmount(const struct drbd_device *d, struct sw_err *err);
/** drbd_fs_grow() - grow the mounted file system to @bytes. */
[[nodiscard]] int drbd_fs_grow(const struct drbd_device *d, uint64_t bytes, struct sw_err *err);
/** drbd_fs_copy_out() - copy the volume's files, which nothing may change, into the directory @to, and
 * sync them. */
[[nodiscard]] int drbd_fs_copy_out(const struct drbd_device *d, const char *to, struct sw_err *err);
/** drbd_fs_copy() - the same for any directory @from. @to need not exist. */
[[nodiscard]] int drbd_fs_copy(const char *from, const char *to, struct sw_err *err);
/** drbd_fs_size_for() - replica_size_for() the files of the directory @from, which is on no replicated volume. */
uint64_t drbd_fs_size_for(const char *from);
/** drbd_fs_sync() - sync the file system of @path. */
[[nodiscard]] int drbd_fs_sync(const char *path, struct sw_err *err);

#endif
