/* SPDX-License-Identifier: Apache-2.0
 * exe.h - detect that a running process's executable or libraries have been replaced by an upgrade. */
#ifndef SWARM_COMMON_IO_EXE_H
#define SWARM_COMMON_IO_EXE_H

#include <stdbool.h>
#include <sys/types.h>

/** sw_exe_is_replaced() - check whether @pid runs a different file than the one now at @path. It
 * may be called from any thread.
 * Return: true if so; false if it is the same file or either cannot be examined. */
bool sw_exe_is_replaced(pid_t pid, const char *path);

/** sw_exe_is_deleted() - the same if the path is not known. Return: false also if @pid cannot be examined. */
bool sw_exe_is_deleted(pid_t pid);

/** sw_exe_has_deleted_library() - check whether @pid runs code of a shared library that has been
 * deleted or replaced, as by a security update. It may be called from any thread.
 * Return: true if so; false if not, or if the process cannot be examined. */
bool sw_exe_has_deleted_library(pid_t pid);

#endif
