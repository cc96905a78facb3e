/* SPDX-License-Identifier: Apache-2.0
 * restore_path.h - move one file or directory from a tree of restored files into a volume.
 *
 * Containers control both trees, so no symbolic link in either is followed. @path is relative to both
 * @from and @to, which must be on one file system. */
#ifndef SWARM_AGENT_VOLUME_RESTORE_PATH_H
#define SWARM_AGENT_VOLUME_RESTORE_PATH_H

#include "common/base/err.h"

#define RESTORE_PATH_EXISTS 1

/** restore_path_check() - check that restore_path_move() can work. @to may be NULL, to check only @from.
 * Return: 0; RESTORE_PATH_EXISTS if @to has the path; SW_E_NOT_FOUND if @from lacks it; SW_E_CONFLICT if
 * one of its parents in @to is not a directory; SW_E_INVALID if it is not a clean path; -errno. */
[[nodiscard]] int restore_path_check(const char *from, const char *to, const char *path,
                                     struct sw_err *err);

/** restore_path_move() - with one rename, put @path into @to, along with the parents that @to lacks. If
 * @to has the path, the two are exchanged. Return: as restore_path_check(). */
[[nodiscard]] int restore_path_move(const char *from, const char *to, const char *path,
                                    struct sw_err *err);

#endif
