/* SPDX-License-Identifier: Apache-2.0
 * tree_digest.h - what a COPY would copy, as one number: the same files give the same.
 *
 * Times don't count. A file that never changes may bring its own digest along, so that nobody has to
 * read it again. */
#ifndef SWARM_AGENT_BUILD_TREE_DIGEST_H
#define SWARM_AGENT_BUILD_TREE_DIGEST_H

#include <stdatomic.h>
#include <stdbool.h>

#include "common/base/err.h"
#include "common/crypto/secret.h"

/** tree_digest_keep() - with the file @fd, which is complete. @sum: of its bytes; spent. */
void tree_digest_keep(int fd, struct sw_sha256 *sum);

struct tree_digest_options {
    bool owners;             /* they count */
    bool kept;               /* what tree_digest_keep() said is still true in this folder */
    int without;             /* as of struct tree_walker */
    const atomic_bool *stop; /* likewise */
};
/** tree_digest() - add @name of @dir, as tree_walk(), to @sum. Blocks: for a thread. Return: as
 * tree_walk(). */
int tree_digest(struct sw_sha256 *sum, int dir, const char *name,
                const struct tree_digest_options *o, struct sw_err *err);

#endif
