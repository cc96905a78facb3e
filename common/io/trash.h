/* SPDX-License-Identifier: Apache-2.0
 * trash.h - remove directory trees in the background: bundles, volumes, cached build contexts.
 *
 * Removing ten thousand files can take ten seconds on a file system that discards freed blocks at
 * once. So a tree is renamed into the trash directory, which is atomic, and a thread removes the
 * entries one after the other. The thread exists only while there is work. What is left after a
 * crash or a shutdown is removed when the trash is opened again. */
#ifndef SWARM_COMMON_IO_TRASH_H
#define SWARM_COMMON_IO_TRASH_H

#include <stddef.h>

#include "common/base/err.h"

struct sw_trash; /* opaque */

/**
 * sw_trash_new() - use the directory @path, created if missing, and begin to empty it
 * @out:    returned with one reference
 * @prefix: borrowed; the trash owns only the entries of @path whose names begin with it
 * @limit:  how many entries may wait, so that creating trees cannot outrun removing them; 0: any
 *
 * Return: 0; -errno.
 */
[[nodiscard]] int sw_trash_new(struct sw_trash **out, const char *path, const char *prefix,
                               size_t limit, struct sw_err *err);
/** sw_trash_ref(), sw_trash_unref() - loop thread only; NULL is legal. Dropping the last reference
 * stops the thread after the file that it is removing. */
struct sw_trash *sw_trash_ref(struct sw_trash *t);
void sw_trash_unref(struct sw_trash *t);
/**
 * sw_trash_put() - move the directory, file or symbolic link @path into the trash. Any thread.
 *
 * Return: 0, also if it does not exist; -EBUSY: the limit is reached; -EXDEV: it is on another file
 * system; -errno. After an error @path is unchanged.
 */
[[nodiscard]] int sw_trash_put(struct sw_trash *t, const char *path);

#endif
