/* SPDX-License-Identifier: Apache-2.0
 * process.h - signals that reach the process that is meant, or none.
 *
 * A process's number is free for another once its parent has waited for it. So kill(2) is for own
 * children alone; all others are held by a descriptor (pidfd_open(2)). Any thread. */
#ifndef SWARM_COMMON_BASE_PROCESS_H
#define SWARM_COMMON_BASE_PROCESS_H

#include <stdbool.h>
#include <sys/types.h>

/** sw_process_open() - whoever has @pid now: check afterwards that it is who was meant.
 * Return: a descriptor, the caller's; -errno. */
int sw_process_open(pid_t pid);
/** sw_process_signal() - Return: 0; -ESRCH: it is gone; -errno. */
int sw_process_signal(int process, int signal);
/** sw_process_has_ended() - does not wait. Its descriptors are closed by then. */
bool sw_process_has_ended(int process);
/** sw_process_signal_child() - for a number that somebody else has told. No other thread may wait
 * for children meanwhile. Return: 0; -errno, also when it is no child of the caller. */
int sw_process_signal_child(pid_t pid, int signal);

#endif
