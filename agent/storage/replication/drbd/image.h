/* SPDX-License-Identifier: Apache-2.0
 * image.h - the files that hold a copy, and their loop devices. These functions block. */
#ifndef SWARM_AGENT_STORAGE_REPLICATION_DRBD_IMAGE_H
#define SWARM_AGENT_STORAGE_REPLICATION_DRBD_IMAGE_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"

#define DRBD_DATA_IMAGE "data.img" /* a plain ext4 file system */
#define DRBD_META_IMAGE "meta.img"

/**
 * drbd_images_reserve() - allocate both files in the directory @dir for a volume of @bytes
 * @create: they need not exist
 *
 * It never shrinks a file or changes its contents. The result is synced.
 *
 * Return: 0; -errno, and the file that could not grow keeps its size.
 */
[[nodiscard]] int drbd_images_reserve(const char *dir, uint64_t bytes, bool create,
                                      struct sw_err *err);

struct drbd_loop {
    int fd; /* initialize with -1 */
    char path[32];
};

/** drbd_loop_open() - attach the file @name in @dir to a loop device with direct I/O. The kernel detaches
 * it when both drbd_loop_close() and DRBD have closed it. Return: 0; SW_E_UNSUPPORTED; -errno.
 * Source: loop(4). */
[[nodiscard]] int drbd_loop_open(struct drbd_loop *loop, const char *dir, const char *name,
                                 struct sw_err *err);
void drbd_loop_close(struct drbd_loop *loop); /* also after a failure */

/** drbd_loops_grow() - give the loop devices below the DRBD device @minor, if it has any, the sizes of
 * their files. Return: 0; -errno. */
[[nodiscard]] int drbd_loops_grow(unsigned minor, struct sw_err *err);

/** drbd_loops_are_busy() - whether one of those has a request in progress. It does not block. */
bool drbd_loops_are_busy(unsigned minor);

/** drbd_sysfs_write() - write @value to an attribute. Return: 0; -errno. */
[[nodiscard]] int drbd_sysfs_write(const char *path, const char *value, struct sw_err *err);

#endif
