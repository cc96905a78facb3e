/* SPDX-License-Identifier: Apache-2.0
 * tree_copy.h - copy a file or directory tree with the semantics of COPY.
 *
 * Files are copied, not hard-linked to their source, because programs in an image may check the
 * link count: cron, for example, rejects a crontab with two links. */
#ifndef SWARM_AGENT_BUILD_COPY_TREE_COPY_H
#define SWARM_AGENT_BUILD_COPY_TREE_COPY_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/base/buf.h"
#include "common/base/err.h"

struct tree_copy_options {
    int to;         /* destination directory */
    const char *as; /* new name of a file; "" for a directory, whose content is copied */
    bool keep_owner;
    uint32_t uid, gid; /* owner of every entry, unless keep_owner is set */
    const char *chmod; /* a symbolic mode such as "u=rwX"; "": use @mode; NULL: keep modes */
    uint32_t mode;
    const struct sw_buf *without; /* see struct tree_walker */
    const atomic_bool *stop;      /* see struct tree_walker */
};

/** tree_copy() - copy @name in @dir, with the same meaning as for tree_walk(). Existing directories
 * are merged, and any other existing entry is replaced. Blocks, so call it on a worker thread.
 * Return: as tree_walk(). After a failure the copy may be partial. */
[[nodiscard]] int tree_copy(int dir, const char *name, const struct tree_copy_options *o,
                            struct sw_err *err);

#endif
