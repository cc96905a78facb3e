/* SPDX-License-Identifier: Apache-2.0
 * write_watch.h - notice the first write to a place at once. Private to the folder.
 *
 * Each watch fires only once, so a volume with data soon causes no more events. Writes through mmap(2) are found
 * by the periodic search. Source: inotify(7). syscalls: inotify_init1, inotify_add_watch */
#ifndef SWARM_AGENT_CLUSTER_MOUNTS_WRITE_WATCH_H
#define SWARM_AGENT_CLUSTER_MOUNTS_WRITE_WATCH_H

#include <stdbool.h>

#include "common/base/map.h"

struct uv_loop_s;
struct write_watch; /* opaque */

/** write_watch_new() - @on_write runs on the loop with a watch descriptor, or with -1 if events were lost.
 * Return: release with write_watch_free(); NULL if inotify is not available. */
struct write_watch *write_watch_new(struct uv_loop_s *loop, void (*on_write)(void *arg, int wd),
                                    void *arg);
void write_watch_free(struct write_watch *w);
/** write_watch_dup() - a descriptor for write_watch_add(), which the caller closes; negative if @w is NULL. */
[[nodiscard]] int write_watch_dup(const struct write_watch *w);
/** write_watch_add() - watch @path and all directories below it, and add the watch descriptors to the keys of @out.
 * It blocks. Any thread. Return: false if some are not watched. */
bool write_watch_add(int fd, char *path, struct sw_map *out);

#endif
