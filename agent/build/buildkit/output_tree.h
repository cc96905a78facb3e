/* SPDX-License-Identifier: Apache-2.0
 * output_tree.h - encode a directory as DiffCopy packets: first the file list, then the content of
 * the files that the client requests.
 *
 * All functions block. Call them on a worker thread, one at a time. */
#ifndef SWARM_AGENT_BUILD_BUILDKIT_OUTPUT_TREE_H
#define SWARM_AGENT_BUILD_BUILDKIT_OUTPUT_TREE_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/buf.h"
#include "common/base/err.h"

struct output_tree; /* opaque */

/** output_tree_open() - scan the tree below the borrowed descriptor @root. Release the result with
 * output_tree_free().
 * Return: 0; SW_E_INVALID as for files_list_add(); -errno. */
[[nodiscard]] int output_tree_open(struct output_tree **out, int root, struct sw_err *err);
void output_tree_free(struct output_tree *t); /* accepts NULL */

/** output_tree_ask() - queue the client's request for the content of entry @id. */
void output_tree_ask(struct output_tree *t, uint32_t id);
/** output_tree_fill() - append about 1 MiB of packets to @out, framed for packet_next(). @more is
 * set if packets remain.
 * Return: 0; SW_E_INVALID if a requested entry is not a regular file of the list; -errno. */
[[nodiscard]] int output_tree_fill(struct output_tree *t, struct sw_buf *out, bool *more,
                                   struct sw_err *err);

#endif
