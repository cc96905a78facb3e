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

/** sw_heap_begin_transfer() - until the matching sw_heap_end_transfer(), keep up to 2 MiB of free heap memory.
 * After sw_heap_frugal(), the buffers of a long transfer would otherwise be returned to the kernel and faulted in
 * again for each block. Loop thread only. */
void sw_heap_begin_transfer(void);
void sw_heap_end_transfer(void);

#endif
