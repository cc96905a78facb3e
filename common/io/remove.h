/* SPDX-License-Identifier: Apache-2.0
 * remove.h - remove a directory tree whose contents a container controls. */
#ifndef SWARM_COMMON_IO_REMOVE_H
#define SWARM_COMMON_IO_REMOVE_H

#include <stdatomic.h>

#include "common/base/err.h"

/**
 * sw_remove_tree() - @path and all below it
 *
 * Follows no link, enters no other file system, needs a bounded number of descriptors however deep
 * the tree is. Blocks: for worker threads.
 * Return: 0, also when there is nothing; -errno.
 */
[[nodiscard]] int sw_remove_tree(const char *path, struct sw_err *err);
/** sw_remove_tree_until() - the same, but returns -ECANCELED soon after another thread sets @stop. */
[[nodiscard]] int sw_remove_tree_until(const char *path, const atomic_bool *stop,
                                       struct sw_err *err);

#endif
