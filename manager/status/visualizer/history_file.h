/* SPDX-License-Identifier: Apache-2.0
 * history_file.h - keep the feed's history in an encrypted file across restarts of the manager.
 *
 * How it works. A change starts a timer. When it fires, the loop copies the history, and the thread
 * pool encrypts the copy and replaces the file. The pause after a write grows with its size, which
 * bounds the bytes written per second. Nothing is written while nothing changes.
 *
 * After a kill, the age of the file does not tell when the manager stopped, because the cluster may
 * have been idle. So while the file is up to date, the current time is stored in a mapped file in
 * the run directory, which is in memory.
 *
 * All functions run on the loop thread. */
#ifndef SWARM_MANAGER_STATUS_VISUALIZER_HISTORY_FILE_H
#define SWARM_MANAGER_STATUS_VISUALIZER_HISTORY_FILE_H

#include "manager/status/visualizer/feed.h"
#include "manager/status/visualizer/visualizer.h"

#define HISTORY_FILE_NAME        "visualizer-history"
#define HISTORY_FILE_BYTES_MAX   ((size_t)4 << 20)
#define HISTORY_FILE_DELAY_MS    5000       /* at least, from a change to its write */
#define HISTORY_FILE_BYTES_PER_S (16 << 10) /* on average, at most */

struct history_file; /* opaque */

/**
 * history_file_open() - restore the history of @feed (borrowed) from the file, and keep it there
 *
 * It blocks while it reads the file. A file that cannot be used is logged and later replaced.
 *
 * Return: release with history_file_close()
 */
struct history_file *history_file_open(struct uv_loop_s *loop, struct feed *feed,
                                       const struct visualizer_storage *storage);
/** history_file_close() - start a last write, which keeps the loop running until it is done. The
 * feed may be freed right afterwards. @h may be NULL, as in the following functions. */
void history_file_close(struct history_file *h);
/** history_file_changed() - the history may have changed. */
void history_file_changed(struct history_file *h);
/** history_file_beat() - note that the manager is still running. It makes no system call. */
void history_file_beat(struct history_file *h);

#endif
