/* SPDX-License-Identifier: Apache-2.0
 * loop.h - run a daemon's event loop and measure its turns.
 *
 * A turn is one iteration of the loop, without the wait for events. It is measured in the processor
 * time of the loop's thread and in wall time. The difference is time in which the thread was blocked
 * in a system call or waited for a processor.
 *
 * The statistics are in a memfd, so that root can read them from /proc/PID/fd without waking the
 * process, and also while its loop is stalled. tests/bench/turns.py does that. */
#ifndef SWARM_COMMON_IO_LOOP_H
#define SWARM_COMMON_IO_LOOP_H

#include <stdbool.h>
#include <stdint.h>

#define SW_LOOP_MEMFD   "swarm-loop-stats"
#define SW_LOOP_BUCKETS 14

struct uv_loop_s;

/* The inclusive upper bound of each bucket of a histogram. The last one is UINT64_MAX. */
extern const uint64_t sw_loop_bounds_ns[SW_LOOP_BUCKETS];

struct sw_loop_histogram {
    uint64_t total_ns;
    uint64_t longest_ns;     /* a reader may set it to 0 to start a new interval */
    uint64_t longest_end_ns; /* CLOCK_MONOTONIC at the end of that turn, to find it in a profile */
    uint64_t turns[SW_LOOP_BUCKETS];
};

struct sw_loop_stats {
    struct sw_loop_histogram cpu;
    struct sw_loop_histogram wall;
};

/** sw_loop_stats_publish() - move the statistics to a memfd. Call it once, before sw_loop_run() and
 * before a system call filter is installed. If it fails, they stay in private memory.
 * syscalls: memfd_create, ftruncate, mmap */
void sw_loop_stats_publish(void);
/** sw_loop_stats() - the statistics of this process; borrowed. Loop thread only. */
const struct sw_loop_stats *sw_loop_stats(void);

/**
 * sw_loop_run() - like uv_run() with UV_RUN_DEFAULT, but measure each turn
 * @stop: borrowed, may be NULL. The function returns after the turn that sets it. This replaces
 *        uv_stop(), which has no effect here.
 *
 * A turn of 250 ms or more is logged, at most once a minute.
 * syscalls: poll, clock_gettime
 */
void sw_loop_run(struct uv_loop_s *loop, const bool *stop);

#endif
