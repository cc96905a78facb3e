/* SPDX-License-Identifier: Apache-2.0
 * tree_walk.h - all that is in a folder, in the order of names. Blocks: for a thread.
 *
 * A large tree is walked by several threads where that is allowed. What lies in one folder is still seen
 * by one of them, in order, and a folder is left behind all that is below it. */
#ifndef SWARM_AGENT_BUILD_TREE_WALK_H
#define SWARM_AGENT_BUILD_TREE_WALK_H

#include <stdatomic.h>
#include <stdint.h>
#include <sys/stat.h>

#include "common/base/err.h"

#define TREE_WALK_BLOCK ((size_t)64 << 10)

struct tree_walk_entry {
    int dir; /* it lies in */
    const char *name;
    const char *path; /* from where it began */
    const struct stat *st;
    unsigned depth; /* of folders above it */
    void *in;       /* the note about the folder that it lies in */
    void **note;    /* of a folder: entry() may set it, which drop() releases */
    uint8_t *block; /* TREE_WALK_BLOCK bytes, this thread's to use */
};

struct tree_walker {
    int without;             /* file with paths that are passed over, "a/b\0c\0"; -1: none */
    const atomic_bool *stop; /* may be set on another thread; NULL: it never is */
    unsigned threads;        /* at most, see tree_walk_threads(); 0, 1: the caller's alone */
    /** entry() - no link is followed. Return: 0; < 0 with @err: that ends it. */
    int (*entry)(void *arg, const struct tree_walk_entry *e, struct sw_err *err);
    /** left() - behind all that is in a folder; NULL: not called. */
    int (*left)(void *arg, const struct tree_walk_entry *e, struct sw_err *err);
    /** drop() - a note that is not NULL, last and also after a failure. */
    void (*drop)(void *note);
    void *top; /* the note about where it begins; borrowed */
    void *arg;
};

/** tree_walk_threads() - as many as are of use on this machine. */
unsigned tree_walk_threads(void);

/** tree_walk() - @name of @dir with all that is in it; "": only what is in @dir. Return: 0;
 * SW_E_CANCELED; -errno; as entry(). */
int tree_walk(int dir, const char *name, const struct tree_walker *how, struct sw_err *err);

#endif
