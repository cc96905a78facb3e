/* SPDX-License-Identifier: Apache-2.0
 * tree_copy.h - files of one folder into another, as COPY wants them.
 *
 * They are copied, not linked: programs in an image may look at how many names a file has (cron takes
 * no table with two). */
#ifndef SWARM_AGENT_BUILD_TREE_COPY_H
#define SWARM_AGENT_BUILD_TREE_COPY_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"

struct tree_copy_options {
    int to;         /* folder */
    const char *as; /* name there of a file; of a folder, whose insides go: "" */
    bool keep_owner;
    uint32_t uid, gid; /* of all; not with keep_owner */
    const char *chmod; /* "u=rwX", of all; "": @mode; NULL: as they are */
    uint32_t mode;
    int without;             /* as of struct tree_walker */
    const atomic_bool *stop; /* likewise */
};

/** tree_copy() - @name of @dir, as tree_walk(). Folders are merged, all else that is in the way goes.
 * Blocks: for a thread. Return: as tree_walk(); a part may be there then. */
int tree_copy(int dir, const char *name, const struct tree_copy_options *o, struct sw_err *err);

#endif
