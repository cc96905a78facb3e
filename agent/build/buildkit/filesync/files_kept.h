/* SPDX-License-Identifier: Apache-2.0
 * files_kept.h - the cache of directories (build contexts) that clients sent for earlier builds.
 *
 * The cache key has two halves: the identity of the client's directory, and the filters that were
 * applied to it. A build that finds an idle entry with its key updates that entry in place. If the
 * entry is in use, or there is only one with other filters, the build creates a new entry and
 * hard-links the unchanged files. Everything here runs on the loop; files_tree.h fills an entry. */
#ifndef SWARM_AGENT_BUILD_BUILDKIT_FILESYNC_FILES_KEPT_H
#define SWARM_AGENT_BUILD_BUILDKIT_FILESYNC_FILES_KEPT_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"

struct files_kept; /* opaque; one per node */
struct sw_timer;
struct uv_loop_s;

/** files_kept_new() - load the cache in @dir (copied). Blocks, so call it at startup only. A
 * @max_bytes of 0 means a tenth of the file system.
 * Return: 0; -errno. */
[[nodiscard]] int files_kept_new(struct files_kept **out, struct uv_loop_s *loop, const char *dir,
                                 uint64_t max_bytes, struct sw_err *err);
/** files_kept_free() - call when the loop is about to stop. The memory is released once the last
 * user has returned its directory. Accepts NULL. */
void files_kept_free(struct files_kept *all);
/** files_kept_bytes() - total size of the cache or, with @idle, of the entries that no build
 * uses. */
uint64_t files_kept_bytes(const struct files_kept *all, bool idle);
/** files_kept_prune() - remove all idle entries. Return: the bytes freed. */
uint64_t files_kept_prune(struct files_kept *all);
/* ---- temporary directories for a running build ----------------------------------------------- */

struct uv_loop_s *files_kept_loop(const struct files_kept *all);
/** files_kept_tmpdir() - reserve a temporary directory named "KIND-...", which the caller creates.
 * Return: its path, to be passed to files_kept_remove_tmpdir() exactly once. */
char *files_kept_tmpdir(struct files_kept *all, const char *kind);
/** files_kept_remove_tmpdir() - remove a temporary directory and its content. @path is owned and
 * may be NULL. */
void files_kept_remove_tmpdir(struct files_kept *all, char *path);

/* ---- for files.c ----------------------------------------------------------------------------- */

#define FILES_KEY_CHARS 32
struct kept {
    const char *dir;
    struct kept *like; /* entry from which unchanged files may be hard-linked, or NULL */
    bool waits;        /* @like is still being received, so nothing may be written yet */
};
/** files_kept_take() - acquire an entry for exclusive use. @key has 32 hex digits for the directory
 * and 32 for the filters. @wake: borrowed; it is fired when the entry no longer waits. */
struct kept *files_kept_take(struct files_kept *all, const char key[2 * FILES_KEY_CHARS + 1],
                             struct sw_timer *wake);
/** files_kept_end_wait() - if the entry still waits, let it do without the files of the other one. */
void files_kept_end_wait(struct kept *k);
/** files_kept_mark_complete() - the entry now matches its file list and no longer changes, so other
 * builds may link to its files. */
void files_kept_mark_complete(struct kept *k);
/** files_kept_release() - release the entry after the build. It stays cached only if @good, which
 * says that its file list is valid. */
void files_kept_release(struct kept *k, bool good);

#endif
