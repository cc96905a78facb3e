/* SPDX-License-Identifier: Apache-2.0
 * in_place.h - find out whether a group of volumes was consistent while another program read it in place.
 *
 *   local_copy_scan() --> (read) --> compare --> done, if nothing has changed; otherwise:
 *   (the caller pauses the writers) --> begin --> (read again) --> end --> (it resumes them) --> finish
 *
 * restic reads a file again only if its metadata differs from the last time. That misses the changes that rule 2
 * of changes.h describes. Each file to which it may apply is therefore *marked*: it gets a new ctime before the
 * second read, and again after it for the sake of the next backup.
 *
 * These steps block, return as local_copy_prepare(), leave out live volumes, and update local_copy_result(). */
#ifndef SWARM_AGENT_VOLUME_COPY_IN_PLACE_H
#define SWARM_AGENT_VOLUME_COPY_IN_PLACE_H

#include "agent/volume/copy/local.h"

enum in_place_change {
    IN_PLACE_UNCHANGED,
    IN_PLACE_UNKNOWN, /* the metadata is the same, but a writer could have changed a file nevertheless */
    IN_PLACE_CHANGED,
};

/** in_place_compare() - compare the volumes with what the scan has found, except for the files of a partial copy. */
[[nodiscard]] int in_place_compare(struct local_copy *c, struct sw_err *err);
/** in_place_change() - what the last step has found for volume number @i. After in_place_begin(), the volumes to
 * read again are those that are not IN_PLACE_UNCHANGED. */
enum in_place_change in_place_change(const struct local_copy *c, size_t i);

/** in_place_begin() - mark the files of the volumes to read again. */
[[nodiscard]] int in_place_begin(struct local_copy *c, struct sw_err *err);
/** in_place_end() - set local_copy_result.changed_in_pause. */
[[nodiscard]] int in_place_end(struct local_copy *c, struct sw_err *err);
/** in_place_finish() - mark the files again. */
[[nodiscard]] int in_place_finish(struct local_copy *c, struct sw_err *err);

#endif
