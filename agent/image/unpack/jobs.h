/* SPDX-License-Identifier: Apache-2.0
 * jobs.h - what swarm-unpack does, and how it tells.
 *
 * All jobs read descriptor 0 and report frames (frame.h) on 1. They run confined (confine.h) and
 * return the exit status. */
#ifndef SWARM_AGENT_IMAGE_UNPACK_JOBS_H
#define SWARM_AGENT_IMAGE_UNPACK_JOBS_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"

#define JOB_OUT  3 /* output tar; for COPY_IN, the destination directory */
#define JOB_ROOT 4 /* COPY_IN: the root; COPY_OUT: the list for UNPACK_DIFF or UNPACK_WITHOUT */

struct job_limits {
    uint64_t bytes; /* limit on the decompressed size */
    uint64_t files;
    int alive_ms; /* a frame at least this often, while there is progress */
};

[[nodiscard]] int job_split(const struct job_limits *limits);
[[nodiscard]] int job_inflate(const struct job_limits *limits);
/** job_layer() - @plain: a tar without compression whose digest is known: do not hash it again */
[[nodiscard]] int job_layer(const struct job_limits *limits, bool plain);
[[nodiscard]] int job_pack(void);

struct job_copy {
    bool one_mount, keep_kind, chown, diff, without, no_times, no_owners, chmod, look;
    uint32_t uid, gid, mode;
    const char *name, *as;
};
[[nodiscard]] int job_copy_out(const struct job_copy *c);
/** job_copy_in() - like job_layer(), but ".wh." names are ordinary files, not whiteouts. */
[[nodiscard]] int job_copy_in(const struct job_limits *limits, const struct job_copy *c);

/** job_volume_out() - write the working directory to JOB_OUT, without the end-of-archive marker.
 * @compact: see struct pax_entry. */
[[nodiscard]] int job_volume_out(bool compact);
/** job_volume_in() - extract a tar into the working directory with all attributes, or fail.
 * @only: the path to extract, with its parents and its contents; "" for all. */
[[nodiscard]] int job_volume_in(const struct job_limits *limits, const char *only);
/** job_volume_list() - write the entry @path of a tar and the entries in it to JOB_OUT. */
[[nodiscard]] int job_volume_list(const struct job_limits *limits, const char *path,
                                  bool recursive);

/** job_fail() - report the last frame of a failure. Return: 1. */
int job_fail(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
struct frame_totals;
/** job_done() - report the last frame of a success. Return: 0; 1 if the parent went away. */
[[nodiscard]] int job_done(const struct frame_totals *totals);
/** job_tar_new() - a writer of a tar on JOB_OUT, for archive_write_free(). */
struct archive *job_tar_new(void);
/** job_alive() - tell that there is progress, unless that was told lately. */
void job_alive(const struct job_limits *limits);

#endif
