/* SPDX-License-Identifier: Apache-2.0
 * files.h - a container's secrets and configs, which are kept only in memory. */
#ifndef SWARM_AGENT_SANDBOX_FILES_H
#define SWARM_AGENT_SANDBOX_FILES_H

#include "agent/sandbox/container.h"

#define FILES_NAME "%zu" /* a file is named by its index in container_spec.files */

/**
 * files_mount() - write the container's files to a new, detached in-memory file system
 * @out: returned, to be closed by the caller; -1 if the container has no files
 *
 * The file system has no path on the node. It is destroyed when its last descriptor is closed and
 * the container that mounts it has exited.
 *
 * syscalls: fsopen, fsconfig, fsmount, fchown, fchmod
 * Return: 0 or -errno.
 */
[[nodiscard]] int files_mount(const struct container_spec *spec, int *out, struct sw_err *err);

/**
 * files_rewrite() - replace the contents of a created or running container's files
 * @files: borrowed; in the same order as in the container's specification
 *
 * The files are overwritten in place, so a concurrent reader may see a mix of old and new data.
 * Unchanged files are not written.
 *
 * Return: 0; -errno.
 */
[[nodiscard]] int files_rewrite(const struct container *c, const struct container_file *files,
                                size_t n, struct sw_err *err);

#endif
