/* SPDX-License-Identifier: Apache-2.0
 * copies.h - mount the files of a partial copy (agent/volume/copy) over their originals, for an export or for restic. */
#ifndef SWARM_AGENT_IMAGE_UNPACK_COPIES_H
#define SWARM_AGENT_IMAGE_UNPACK_COPIES_H

#include "common/base/err.h"

/**
 * copies_mount() - mount each copy read-only; it blocks
 * @tree: the volume's directory, attached in a mount namespace of the caller's own; or AT_FDCWD
 * @list: a file with pairs of NUL-terminated paths: one in @tree, and its copy. NULL for none.
 *
 * Return: 0; -errno.
 * syscalls: openat2, open_tree, mount_setattr, move_mount
 */
[[nodiscard]] int copies_mount(int tree, const char *list, struct sw_err *err);

#endif
