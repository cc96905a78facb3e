/* SPDX-License-Identifier: Apache-2.0
 * files_walk.h - the folder that an entry lies in, open; neighbours find it open already. */
#ifndef SWARM_AGENT_BUILDKIT_FILESYNC_FILES_WALK_H
#define SWARM_AGENT_BUILDKIT_FILESYNC_FILES_WALK_H

#include "agent/buildkit/filesync/files_list.h"

struct files_walk {
    int root; /* whoever made it closes it */
    int dir;  /* O_PATH; -1: none is open */
    char path[FILES_PATH_MAX];
};

void files_walk_init(struct files_walk *w, int root);
/** files_walk_to() - no link is followed and no mount entered. @name: of the entry, in @path. Return:
 * descriptor, valid until the next call; -errno. */
int files_walk_to(struct files_walk *w, const char *path, const char **name);
void files_walk_forget(struct files_walk *w); /* a folder was moved away */

/** files_set_meta() - owner, mode, attributes and time of a file or folder. Return: 0; -errno. */
int files_set_meta(int fd, const struct packet_stat *s);
/** files_clear_xattrs() - of a folder, those of @s. Return: 0; -errno. */
int files_clear_xattrs(int dir, const char *name, const struct packet_stat *s);
/** files_make() - what has no bytes: a folder, a link, a device. Return: 0; -errno. */
int files_make(int dir, const char *name, const struct packet_stat *s);

#endif
