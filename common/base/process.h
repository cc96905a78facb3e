/* SPDX-License-Identifier: Apache-2.0
 * process.h - send signals without the risk of hitting a process that has reused the PID.
 *
 * A PID can be reused as soon as the parent has reaped the process. kill(2) is therefore only safe
 * for our own children; any other process is referred to by a pidfd (pidfd_open(2)). These
 * functions may be called from any thread. */
#ifndef SWARM_COMMON_BASE_PROCESS_H
#define SWARM_COMMON_BASE_PROCESS_H

#include <stdbool.h>
#include <sys/types.h>

/** sw_process_open() - open a pidfd for the process that has @pid now. The caller must check
 * afterwards that it is the intended process.
 * Return: the descriptor, which the caller closes; -errno. */
[[nodiscard]] int sw_process_open(pid_t pid);
/** sw_process_signal() - signal a pidfd. Return: 0; -ESRCH if the process is gone; -errno. */
[[nodiscard]] int sw_process_signal(int process, int signal);
/** sw_process_has_ended() - check, without blocking, whether the process has exited. If it has, its
 * descriptors are already closed. */
bool sw_process_has_ended(int process);
/** sw_process_signal_child() - signal @pid only if it is a child of the caller. Use this for a PID
 * that another process reported. No other thread may reap children during the call.
 * Return: 0; -errno, also if @pid is not a child. */
[[nodiscard]] int sw_process_signal_child(pid_t pid, int signal);

#endif
