/* SPDX-License-Identifier: Apache-2.0
 * exe.h - detect that a running process's executable has been replaced by an upgrade. */
#ifndef SWARM_COMMON_IO_EXE_H
#define SWARM_COMMON_IO_EXE_H

#include <stdbool.h>
#include <sys/types.h>

/** sw_exe_is_replaced() - check whether @pid runs a different file than the one now at @path. It
 * may be called from any thread.
 * Return: true if so; false if it is the same file or either cannot be examined. */
bool sw_exe_is_replaced(pid_t pid, const char *path);

#endif
