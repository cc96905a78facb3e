/* SPDX-License-Identifier: Apache-2.0
 * install_files.h - move the files of a restored volume to a path of the host. */
#ifndef SWARM_AGENT_API_BACKUP_INSTALL_FILES_H
#define SWARM_AGENT_API_BACKUP_INSTALL_FILES_H

#include "common/base/err.h"

#define INSTALL_COPY_MS (24u * 3600 * 1000)

/**
 * install_files() - rename or copy the directory @from to the absolute path @to, and sync it. Blocks.
 *
 * A copy that fails or is interrupted can be repeated.
 * Return: 0; SW_E_CONFLICT if @to is not empty, has a symbolic link in any component or has no room, or if the
 * copy fails; the errors of sw_run(); -errno.
 */
[[nodiscard]] int install_files(const char *from, const char *to, struct sw_err *err);

/** install_exclude() - delete the directory at the relative @path in @from, if there is one that no symbolic link
 * leads to. Blocks. Return: 0; SW_E_INVALID if @path is not clean; -errno. */
[[nodiscard]] int install_exclude(const char *from, const char *path, struct sw_err *err);

#endif
