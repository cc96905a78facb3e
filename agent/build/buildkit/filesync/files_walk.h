/* SPDX-License-Identifier: Apache-2.0
 * files_walk.h - open the parent directory of a list entry safely, and create entries in it.
 *
 * The last directory stays open, since consecutive entries usually share their parent. */
#ifndef SWARM_AGENT_BUILD_BUILDKIT_FILESYNC_FILES_WALK_H
#define SWARM_AGENT_BUILD_BUILDKIT_FILESYNC_FILES_WALK_H

#include "agent/build/buildkit/filesync/files_list.h"

struct files_walk {
    int root; /* borrowed */
    int dir;  /* O_PATH; -1: none is open */
    char path[FILES_PATH_MAX];
};

void files_walk_init(struct files_walk *w, int root);
/** files_walk_to() - open the parent of @path without following symbolic links or crossing mounts.
 * @name is set to the last component of @path.
 * Return: a descriptor that is valid until the next call; -errno. */
[[nodiscard]] int files_walk_to(struct files_walk *w, const char *path, const char **name);
void files_walk_forget(struct files_walk *w); /* closes the cached directory */

/** files_set_meta() - set the owner, mode, extended attributes and times of a file or directory.
 * Return: 0; -errno. */
[[nodiscard]] int files_set_meta(int fd, const struct packet_stat *s);
/** files_set_time() - set the times of an entry, which may be a symbolic link. Return: 0; -errno. */
[[nodiscard]] int files_set_time(int dir, const char *name, const struct packet_stat *s);
/** files_clear_xattrs() - remove the extended attributes listed in @s from a directory.
 * Return: 0; -errno. */
[[nodiscard]] int files_clear_xattrs(int dir, const char *name, const struct packet_stat *s);
/** files_make() - create an entry that has no content: a directory, symbolic link, device or FIFO.
 * Return: 0; -errno. */
[[nodiscard]] int files_make(int dir, const char *name, const struct packet_stat *s);

#endif
