/* SPDX-License-Identifier: Apache-2.0
 * private.h - a process whose memory reaches neither a disk nor another process.
 *
 * Keys and secrets pass through stacks, messages and SQLite's pages, so all memory is treated alike. */
#ifndef SWARM_COMMON_BASE_PRIVATE_H
#define SWARM_COMMON_BASE_PRIVATE_H

/**
 * sw_private_memory() - no core file, no debugger but root's, no swap; once, at the start
 *
 * Pages are locked as they are first used, and only where RLIMIT_MEMLOCK is unlimited, as in our
 * systemd unit: under a limit allocations would begin to fail. Programs that it starts inherit
 * nothing of this. syscalls: prctl, prlimit64, mlockall
 */
void sw_private_memory(void);

/** sw_private_unlocked() - call @release while no page is locked, as madvise(2) frees none that is.
 * syscalls: munlockall, mlockall */
void sw_private_unlocked(void (*release)(void));

#endif
