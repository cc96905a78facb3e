/* SPDX-License-Identifier: Apache-2.0
 * changes.h - find out whether and where a file on the source has changed. Private to the folder.
 *
 * A file is not read again if its inode number, size and ctime are the same as when it was last read.
 * That holds only if every later write must change the ctime, so a file gets no stamp if:
 *
 * 1. its ctime is so recent that another write could fall into the same tick of the clock;
 * 2. a process has it open or mapped for writing. The kernel sets the ctime when a write begins, not
 *    when it ends, and not at all for a store to a mapped page that is already dirty;
 * 3. its file system is not known to set the ctime at the first store to a new mapping. tmpfs, for
 *    one, does not.
 *
 * The size is compared because stat(2) comes before the check for rule 2. A long write can end between
 * the two, and the file is then larger than what was read, with the same ctime. */
#ifndef SWARM_AGENT_VOLUME_COPY_CHANGES_H
#define SWARM_AGENT_VOLUME_COPY_CHANGES_H

#include <time.h>

#include "agent/volume/copy/context.h"

#define COPY_TICK_MS 20 /* at least two ticks of the clock that file times come from */

/** copy_has_stamp() - whether @file, an entry of the index, is still the file @st. */
bool copy_has_stamp(const struct copy_entry *file, const struct stat *st);

/** copy_fs_has_reliable_ctime() - rule 3 for the file system of @fd. */
bool copy_fs_has_reliable_ctime(int fd);

enum copy_writers { COPY_WRITERS_NONE, COPY_WRITERS_SOME, COPY_WRITERS_UNKNOWN };
/** copy_find_writers() - rule 2 for the regular file @fd, which is open for reading. */
enum copy_writers copy_find_writers(int fd);

/** copy_ctime_is_past() - rule 1. @before is the time by CLOCK_REALTIME_COARSE from before @st was read. */
bool copy_ctime_is_past(const struct stat *st, const struct timespec *before);

/** copy_set_stamp() - give @file the stamp of @st, subject to rule 1. */
void copy_set_stamp(struct copy_entry *file, const struct stat *st, const struct timespec *before);

/** copy_run_parallel() - call @run on this thread and on one more for each further processor, up to a
 * limit, and wait for all of them. */
void copy_run_parallel(void *(*run)(void *arg), void *arg);

/**
 * copy_find_changes() - compare a large file with its entry in the index, on several threads
 *
 * Return: for each chunk, one bit for each block that may differ; release with sw_free(). NULL if
 * this is not worthwhile or fails, in which case any block may differ.
 */
uint16_t *copy_find_changes(const struct copy_context *c, const struct copy_inode *i,
                            const struct copy_entry *file);

#endif
