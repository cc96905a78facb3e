/* SPDX-License-Identifier: Apache-2.0
 * private.h - keep a process's memory out of swap, core dumps and other processes.
 *
 * Keys and secrets pass through stacks, messages and SQLite pages, so all memory is protected
 * alike. */
#ifndef SWARM_COMMON_BASE_PRIVATE_H
#define SWARM_COMMON_BASE_PRIVATE_H

/**
 * sw_private_memory() - disable core dumps, ptrace by non-root users and swapping
 *
 * Call it once at startup. Pages are locked when first touched, and only if RLIMIT_MEMLOCK is
 * unlimited, as it is in our systemd unit; with a limit, allocations would start to fail. Programs
 * that the process executes inherit none of this.
 * syscalls: prctl, prlimit64, mlockall
 */
void sw_private_memory(void);

/** sw_private_unlocked() - call @release with all pages temporarily unlocked, because madvise(2)
 * does not free locked pages.
 * syscalls: munlockall, mlockall */
void sw_private_unlocked(void (*release)(void));

#endif
