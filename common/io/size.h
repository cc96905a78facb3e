/* SPDX-License-Identifier: Apache-2.0
 * size.h - measure the disk usage of directory trees whose contents a container controls.
 *
 * The walk runs on a worker thread and takes time proportional to the number of files. It sums the
 * file sizes and counts hard links once. It follows no symlinks, stays on one file system and
 * descends at most 64 levels. Whatever cannot be read counts as zero. */
#ifndef SWARM_COMMON_IO_SIZE_H
#define SWARM_COMMON_IO_SIZE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"

struct uv_loop_s;
struct sw_sizes; /* opaque */

/**
 * sw_sizes_start() - start measuring the tree under each of the @n @paths
 * @paths: copied
 * @done:  called once, on the loop, never from inside this call. @bytes has one entry per path and
 *         is borrowed for the call.
 *
 * Return: borrowed; valid until @done is called or sw_sizes_cancel()
 */
struct sw_sizes *sw_sizes_start(struct uv_loop_s *loop, const char *const *paths, size_t n,
                                void (*done)(void *arg, const uint64_t *bytes), void *arg);
/** sw_sizes_cancel() - stop measuring; @done is not called. @s may be NULL. */
void sw_sizes_cancel(struct sw_sizes *s);

struct sw_tree_usage {
    uint64_t allocated_bytes; /* as du(1) counts them */
    uint64_t inodes;
    bool incomplete; /* a limit was reached */
};
/** sw_tree_count() - walk the tree or file at @path on the calling thread, until @max_inodes have been
 * counted or the monotonic clock has reached @deadline_ns. */
struct sw_tree_usage sw_tree_count(const char *path, uint64_t max_inodes, int64_t deadline_ns);

#endif
