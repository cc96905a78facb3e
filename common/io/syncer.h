/* SPDX-License-Identifier: Apache-2.0
 * syncer.h - sync files and directories to disk without blocking the event loop (group commit).
 *
 * A module writes on the loop, which only reaches the page cache, and names the files and
 * directories that it has changed. They are synced in batches on a worker thread, in the order
 * in which they were named. Whoever acknowledges a change waits for the syncer first.
 *
 * All functions run on the loop thread. */
#ifndef SWARM_COMMON_IO_SYNCER_H
#define SWARM_COMMON_IO_SYNCER_H

#include <stdint.h>

#include "common/base/err.h"

struct sw_syncer; /* opaque */
struct uv_loop_s;

#define SW_SYNCER_CLEAN 1

/** sw_syncer_new() - create a syncer; release it with sw_syncer_free(). @loop is borrowed, and keeps
 * running while a sync is in progress. */
struct sw_syncer *sw_syncer_new(struct uv_loop_s *loop);
/** sw_syncer_free() - call it after the loop has ended. @s may be NULL. */
void sw_syncer_free(struct sw_syncer *s);

/**
 * sw_syncer_add() - begin to sync the content of a file, or the entries of a directory
 * @s:    NULL does nothing
 * @path: copied; it may be removed meanwhile
 *
 * syscalls: fdatasync, fsync
 */
void sw_syncer_add(struct sw_syncer *s, const char *path);

/**
 * sw_syncer_wait() - wait until everything that was added so far is on disk
 * @since_ns: by sw_mono_ns(), a time before the caller's change. A sync that has failed since then
 *            is reported, because the kernel reports a write error only once.
 * @done:     called once, on the loop, never inside this call; @err is NULL on success
 *
 * Return: 0 if @done will be called; SW_SYNCER_CLEAN if there is nothing to wait for; the
 * error of a failed sync.
 */
[[nodiscard]] int sw_syncer_wait(struct sw_syncer *s, int64_t since_ns,
                                 void (*done)(void *arg, const struct sw_err *err), void *arg,
                                 struct sw_err *err);

#endif
