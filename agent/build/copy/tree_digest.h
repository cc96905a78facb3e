/* SPDX-License-Identifier: Apache-2.0
 * tree_digest.h - a content digest of the files that a COPY would copy, for its cache key.
 *
 * Timestamps are not included. A file that is never modified in place can carry its own digest in
 * an extended attribute, so that it need not be read again. */
#ifndef SWARM_AGENT_BUILD_COPY_TREE_DIGEST_H
#define SWARM_AGENT_BUILD_COPY_TREE_DIGEST_H

#include <stdatomic.h>
#include <stdbool.h>

#include "common/base/buf.h"
#include "common/base/err.h"
#include "common/crypto/secret.h"

/** tree_digest_keep() - store the digest of the complete file @fd with the file. @sum covers its
 * content and is finalized. */
void tree_digest_keep(int fd, struct sw_sha256 *sum);

struct tree_digest_options {
    bool owners; /* include owners in the digest */
    bool kept;   /* files here never change in place, so stored digests are valid */
    const struct sw_buf *without; /* see struct tree_walker */
    const atomic_bool *stop;      /* see struct tree_walker */
};
/** tree_digest() - add the digest of @name in @dir, with the same meaning as for tree_walk(), to
 * @sum. Blocks, so call it on a worker thread.
 * Return: as tree_walk(). */
[[nodiscard]] int tree_digest(struct sw_sha256 *sum, int dir, const char *name,
                              const struct tree_digest_options *o, struct sw_err *err);

#endif
