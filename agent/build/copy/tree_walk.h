/* SPDX-License-Identifier: Apache-2.0
 * tree_walk.h - walk a directory tree in name order. Blocks, so call it on a worker thread.
 *
 * A large tree may be walked by several threads. The entries of one directory are still visited by
 * one thread, in order, and left() runs for a directory only after everything below it. */
#ifndef SWARM_AGENT_BUILD_COPY_TREE_WALK_H
#define SWARM_AGENT_BUILD_COPY_TREE_WALK_H

#include <stdatomic.h>
#include <stdint.h>
#include <sys/stat.h>

#include "common/base/buf.h"
#include "common/base/err.h"

#define TREE_WALK_BLOCK ((size_t)64 << 10)

struct tree_walk_entry {
    int dir; /* the parent directory */
    const char *name;
    const char *path; /* relative to the start of the walk */
    const struct stat *st;
    unsigned depth; /* number of directories above it */
    void *in;       /* the parent directory's note */
    void **note;    /* for a directory: entry() may store its own data here; see drop() */
    uint8_t *block; /* per-thread scratch buffer of TREE_WALK_BLOCK bytes */
};

struct tree_walker {
    const struct sw_buf *without; /* the paths to skip, as "a/b\0c\0"; may be NULL */
    const atomic_bool *stop;      /* cancels the walk when another thread sets it; may be NULL */
    unsigned threads;             /* maximum, see tree_walk_threads(); 0 or 1: only the caller */
    /** entry() - visit one entry. Symbolic links are not followed.
     * Return: 0; < 0 with @err to end the walk. */
    int (*entry)(void *arg, const struct tree_walk_entry *e, struct sw_err *err);
    /** left() - called for a directory after all of its content. May be NULL. */
    int (*left)(void *arg, const struct tree_walk_entry *e, struct sw_err *err);
    /** drop() - release a note that is not NULL. It is called last, even after a failure. */
    void (*drop)(void *note);
    void *top; /* the note of the starting directory; borrowed */
    void *arg;
};

/** tree_walk_threads() - the number of threads that is useful on this machine. */
unsigned tree_walk_threads(void);

/** tree_walk() - visit @name in @dir and everything below it or, if @name is "", only the content
 * of @dir.
 * Return: 0; SW_E_CANCELED; -errno; an error from a callback. */
[[nodiscard]] int tree_walk(int dir, const char *name, const struct tree_walker *how,
                            struct sw_err *err);

#endif
