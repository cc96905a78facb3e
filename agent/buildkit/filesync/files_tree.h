/* SPDX-License-Identifier: Apache-2.0
 * files_tree.h - a folder becomes what a client's list says.
 *
 * On disk: DIR/files is the folder; DIR/list says what is in it, and is only there while that is true.
 * So whoever finds a folder without one, after a crash, throws it away. DIR/gone has what was in the
 * way: to be removed after finish() or give_up(). All of it blocks: for a thread,
 * one at a time. Nothing is reached by a path that the kernel might follow out of the folder, and no
 * file is changed in place: others may hold links to it. */
#ifndef SWARM_AGENT_BUILDKIT_FILESYNC_FILES_TREE_H
#define SWARM_AGENT_BUILDKIT_FILESYNC_FILES_TREE_H

#include "common/base/err.h"
#include "common/grpc/packet.h"

struct files_tree; /* opaque */

struct files_tree_options {
    const char *dir;  /* made when missing */
    const char *like; /* another one with files that may be the same: they are linked. NULL: none */
    uint64_t max_bytes; /* of all files together */
};

int files_tree_open(struct files_tree **out, const struct files_tree_options *o,
                    struct sw_err *err);
void files_tree_free(struct files_tree *t); /* NULL is fine */

/** files_tree_add() - the next entry of the list. @ask: its bytes are to be asked for. Return: 0;
 * SW_E_INVALID: as files_list_add(), or all is too large; -errno. */
int files_tree_add(struct files_tree *t, const struct packet_stat *s, bool *ask,
                   struct sw_err *err);
/** files_tree_end() - that was the list. */
int files_tree_end(struct files_tree *t, struct sw_err *err);
/** files_tree_data() - more of the file that is @id in the list; @len 0: it is complete. Return: 0;
 * SW_E_INVALID: it was not asked for, or is shorter than the list says; -errno. */
int files_tree_data(struct files_tree *t, uint32_t id, const void *p, size_t len,
                    struct sw_err *err);
/** files_tree_waits() - for the list's end, or for files */
bool files_tree_waits(const struct files_tree *t);
/** files_tree_finish() - links, times, and the list for the next time. */
int files_tree_finish(struct files_tree *t, struct sw_err *err);
/** files_tree_give_up() - in place of finish: what is complete is kept for the next time. Not after
 * -errno. */
int files_tree_give_up(struct files_tree *t, struct sw_err *err);

/** files_tree_size() - bytes that the folder @dir takes, as its list says. Return: false: it is not
 * complete. */
bool files_tree_size(const char *dir, uint64_t *bytes);

#endif
