/* SPDX-License-Identifier: Apache-2.0
 * files_tree.h - update a directory so that it matches a client's file list.
 *
 * On disk, DIR/files is the directory itself. DIR/list describes its content and exists only while
 * that description is accurate, so an entry found without a list after a crash is discarded.
 * DIR/gone holds replaced and deleted files; the caller removes it after files_tree_finish() or
 * files_tree_give_up().
 *
 * All functions block. Call them on a worker thread, one at a time. No path is resolved in a way
 * that could follow a symbolic link out of the directory. No file's content is modified in place,
 * because other cache entries may hold hard links to it. */
#ifndef SWARM_AGENT_BUILD_BUILDKIT_FILESYNC_FILES_TREE_H
#define SWARM_AGENT_BUILD_BUILDKIT_FILESYNC_FILES_TREE_H

#include "common/base/err.h"
#include "common/grpc/packet.h"

struct files_tree; /* opaque */

struct files_tree_options {
    const char *dir;    /* created if missing */
    const char *like;   /* another DIR from which unchanged files are hard-linked, or NULL */
    uint64_t max_bytes; /* limit on the total size of the files */
};

/** files_tree_open() - release the result with files_tree_free().
 * Return: 0; SW_E_CORRUPT if the old list is damaged; -errno. */
[[nodiscard]] int files_tree_open(struct files_tree **out, const struct files_tree_options *o,
                                  struct sw_err *err);
void files_tree_free(struct files_tree *t); /* accepts NULL */

/** files_tree_add() - process the next entry of the list. @ask is set if the file's content must be
 * requested.
 * Return: 0; SW_E_INVALID as for files_list_add(), or if the size limit is exceeded; -errno. */
[[nodiscard]] int files_tree_add(struct files_tree *t, const struct packet_stat *s, bool *ask,
                                 struct sw_err *err);
/** files_tree_end() - mark the end of the list and remove the remaining old entries. */
[[nodiscard]] int files_tree_end(struct files_tree *t, struct sw_err *err);
/** files_tree_data() - append data to the file with list index @id; a @len of 0 ends the file.
 * Return: 0; SW_E_INVALID if the file was not requested or is shorter than listed; -errno. */
[[nodiscard]] int files_tree_data(struct files_tree *t, uint32_t id, const void *p, size_t len,
                                  struct sw_err *err);
/** files_tree_waits() - whether the end of the list or any requested file is still outstanding. */
bool files_tree_waits(const struct files_tree *t);
/** files_tree_finish() - create hard links, set directory times and save the list. */
[[nodiscard]] int files_tree_finish(struct files_tree *t, struct sw_err *err);
/** files_tree_give_up() - end an incomplete transfer, instead of files_tree_finish(). Complete
 * files are kept for the next build. Do not call it after a function has returned -errno. */
[[nodiscard]] int files_tree_give_up(struct files_tree *t, struct sw_err *err);

/** files_tree_size() - read the disk usage of @dir from its list.
 * Return: false if it has no list, that is, if it is incomplete. */
bool files_tree_size(const char *dir, uint64_t *bytes);

#endif
