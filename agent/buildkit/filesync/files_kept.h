/* SPDX-License-Identifier: Apache-2.0
 * files_kept.h - clients' folders of earlier builds.
 *
 * Known by what the client calls the folder and by what was asked of it. A build that finds its own
 * one changes it; one that finds it taken, or only one of the same folder with other filters, makes a
 * new one with links to its files. All on the loop; files_tree.h is what happens inside. */
#ifndef SWARM_AGENT_BUILDKIT_FILESYNC_FILES_KEPT_H
#define SWARM_AGENT_BUILDKIT_FILESYNC_FILES_KEPT_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"

struct files_kept; /* all of a node; opaque */
struct uv_loop_s;

/** files_kept_new() - blocks: at start. @dir: copied. @max_bytes: 0: a tenth of the disk. */
int files_kept_new(struct files_kept **out, struct uv_loop_s *loop, const char *dir,
                   uint64_t max_bytes, struct sw_err *err);
/** files_kept_free() - the loop is about to end; whoever still works in here ends first. NULL is fine. */
void files_kept_free(struct files_kept *all);
/** files_kept_bytes() - what all of them take; @idle: of those that no build uses. */
uint64_t files_kept_bytes(const struct files_kept *all, bool idle);
/** files_kept_prune() - drop those that no build uses. Return: their bytes. */
uint64_t files_kept_prune(struct files_kept *all);
/* ---- for others that need a place on the disk while a client builds ---------------------------- */

struct uv_loop_s *files_kept_loop(const struct files_kept *all);
/** files_kept_room() - the path of a folder that is not there yet, "KIND-..."; sw_free(). NULL: no memory.
 * One files_kept_leave() is to follow. */
char *files_kept_room(struct files_kept *all, const char *kind);
/** files_kept_leave() - the folder goes, with all that is in it. @path: owned; NULL: there was none. */
void files_kept_leave(struct files_kept *all, char *path);

/* ---- for files.c ----------------------------------------------------------------------------- */

#define FILES_KEY_CHARS 32
struct kept {
    const char *dir;
    struct kept *like; /* whose files may be linked; NULL: none */
};
/** files_kept_take() - @key: 32 digits of the folder, 32 of the filters. Return: NULL: no memory. */
struct kept *files_kept_take(struct files_kept *all, const char key[2 * FILES_KEY_CHARS + 1]);
/** files_kept_full() - it is what its list says, and rests. */
void files_kept_full(struct kept *k);
/** files_kept_back() - the build is over. @good: it has a list. */
void files_kept_back(struct kept *k, bool good);

#endif
