/* SPDX-License-Identifier: Apache-2.0
 * local.h - copy a group of volumes into a directory of this node, all as of one instant.
 *
 *   scan --> prepare --> (the caller pauses the writers) --> final pass --> (it resumes them) --> finish
 *
 * After the scan, the caller can instead read the volumes themselves (in_place.h).
 *
 * The steps block, and run on one thread at a time. All state about files is on the disk, so
 * the memory does not depend on the volumes. README.md describes the passes and the fingerprints. */
#ifndef SWARM_AGENT_VOLUME_COPY_LOCAL_H
#define SWARM_AGENT_VOLUME_COPY_LOCAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "common/crypto/secret.h"

#define LOCAL_COPY_FINGERPRINT_CHARS 64
/* A file that is open for writing counts as unchanged only if its ctime is this old. The kernel sets the
 * ctime when direct I/O is submitted, and offers no way to wait for another process's direct I/O. */
#define LOCAL_COPY_QUIET_S 60
#define LOCAL_COPY_BOOT_ID "/proc/sys/kernel/random/boot_id"

struct local_copy; /* opaque */

struct local_copy_source { /* the strings are copied */
    const char *name;      /* for messages */
    const char *path;      /* the directory with the files */
    const char *previous;  /* the fingerprint of an earlier copy, or "" */
    uint64_t generation;   /* must change whenever the file system may have lost unsynced changes */
    bool live;             /* it only gets a fingerprint, and is not copied */
    bool may_freeze; /* its block device can be suspended, so only child processes access it */
};

/* All of a volume but its *busy* files: those with one name that may have been written at the scan or since. */
struct local_copy_rest {
    uint8_t digest[SW_SHA256_BYTES];
    bool stable; /* every later change must change the digest */
};

struct local_copy_result {
    const char *path; /* of the copy, or of a live source; NULL if it equals the earlier copy */
    char fingerprint[LOCAL_COPY_FINGERPRINT_CHARS + 1]; /* "": a change could go unnoticed */
    uint64_t bytes;                                     /* disk space of the source's files */
    uint64_t small_bytes;  /* the part of it in files that are too small to be cloned */
    uint64_t recent_bytes; /* the part in files that in_place_begin() would mark */
    bool unreliable_ctime; /* an unchanged ctime does not prove that a file is unchanged */
    bool has_mount;        /* a file system that is mounted inside the volume was left out */
    bool changed_in_pause; /* a process that was not paused has written during the final pass */
    uint64_t n_entries, n_busy;
    struct local_copy_rest rest;
};

/** local_copy_new() - an empty group. @dir (copied) must not exist, and is created when it is needed.
 * @quiet_s: LOCAL_COPY_QUIET_S. Return: one reference. */
struct local_copy *local_copy_new(const char *dir, unsigned quiet_s);
/** local_copy_add() - add a volume, before the first step. */
void local_copy_add(struct local_copy *c, const struct local_copy_source *source);
/** local_copy_set_resolved() - before the scan: read volume number @i at @path (copied), and fail if that has a symbolic link. */
void local_copy_set_resolved(struct local_copy *c, size_t i, const char *path);

/** local_copy_ref(), local_copy_unref() - any thread. After the last reference, the directory is removed in
 * the background. */
struct local_copy *local_copy_ref(struct local_copy *c);
void local_copy_unref(struct local_copy *c);
/** local_copy_cancel() - make the current and all later steps fail with SW_E_CANCELED. Any thread. */
void local_copy_cancel(struct local_copy *c);

/** local_copy_scan() - set the results, as if all volumes were live. Return: as local_copy_prepare(). */
[[nodiscard]] int local_copy_scan(struct local_copy *c, struct sw_err *err);
/** local_copy_skip() - after the scan: treat volume number @i as live. */
void local_copy_skip(struct local_copy *c, size_t i);
/** local_copy_place() - after the scan: copy volume number @i into @dir, which is like that of local_copy_new(). */
void local_copy_place(struct local_copy *c, size_t i, const char *dir);
/** local_copy_set_partial() - after the scan: copy only the busy files. The caller reads the rest in place after
 * local_copy_finish(), and must then call in_place_compare(). */
void local_copy_set_partial(struct local_copy *c);
/** local_copy_busy_files() - for volume number @i of a partial copy: a file that lists each busy file's path in the
 * volume and the path of its copy, each followed by a NUL. Otherwise NULL. Borrowed. */
const char *local_copy_busy_files(const struct local_copy *c, size_t i);
/** local_copy_wait_for_removals() - block until canceled copies have released their space, or for two minutes. */
void local_copy_wait_for_removals(const struct local_copy *c);

/** local_copy_prepare() - scan if that was not done, and copy the changed volumes until another pass would not
 * shorten the final one.
 * Return: 0; -ENOSPC before the disk is full; SW_E_UNSUPPORTED for a tree that is too deep; SW_E_CONFLICT
 * if a volume was replaced; SW_E_CANCELED; -errno. */
[[nodiscard]] int local_copy_prepare(struct local_copy *c, struct sw_err *err);
/** local_copy_needs_pause() - false if nothing has changed meanwhile, so that no final pass is needed. */
bool local_copy_needs_pause(const struct local_copy *c);
/** local_copy_expected_pause_ns() - how long the last pass of local_copy_prepare() took. */
int64_t local_copy_expected_pause_ns(const struct local_copy *c);
/** local_copy_final_pass() - copy the rest. Return: as local_copy_prepare(). */
[[nodiscard]] int local_copy_final_pass(struct local_copy *c, struct sw_err *err);
/** local_copy_finish() - build the trees. Return: as local_copy_prepare(); -EAGAIN if a volume that
 * seemed unchanged has changed, in which case the steps can be repeated. */
[[nodiscard]] int local_copy_finish(struct local_copy *c, struct sw_err *err);

/** local_copy_result() - of volume number @i, after a step. Borrowed. */
const struct local_copy_result *local_copy_result(const struct local_copy *c, size_t i);
/** local_copy_instant_ns() - the time at which the volumes were as in the results. */
int64_t local_copy_instant_ns(const struct local_copy *c);

struct local_copy_room {
    uint64_t available_bytes; /* 0 also if the inodes are running out */
    uint64_t reserve_bytes;   /* to be left to others: a twentieth of the disk, and at most 4 GiB */
};
/** local_copy_room() - the space on the file system of @path; none if that fails. */
struct local_copy_room local_copy_room(const char *path);
/** local_copy_usable_bytes() - how much a copy may take on the file system of @path. */
uint64_t local_copy_usable_bytes(const char *path);
/** local_copy_can_clone() - whether the files below @source can be cloned into the directory @dir, which takes
 * no space at first (ioctl_ficlone(2)). Blocks. */
bool local_copy_can_clone(const char *source, const char *dir);

#endif
