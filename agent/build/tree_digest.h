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

/** sum_keep() - with the file @fd, which is complete. @sum: of its bytes; spent. */
void sum_keep(int fd, struct sw_sha256 *sum);

struct sum_options {
    bool owners;             /* they count */
    bool kept;               /* what sum_keep() said is still true in this folder */
    int without;             /* as of struct each */
    const atomic_bool *stop; /* likewise */
};
/** sum_files() - add @name of @dir, as each_file(), to @sum. Blocks: for a thread. Return: as
 * each_file(). */
int sum_files(struct sw_sha256 *sum, int dir, const char *name, const struct sum_options *o,
              struct sw_err *err);

#endif
