/* SPDX-License-Identifier: Apache-2.0
 * inode.h - open the entries of a directory without following links, and read and set their
 * metadata. Private to the folder. */
#ifndef SWARM_AGENT_VOLUME_COPY_INODE_H
#define SWARM_AGENT_VOLUME_COPY_INODE_H

#include <stdbool.h>
#include <sys/stat.h>

#include "common/base/err.h"
#include "swarm/v1/volume_copy.pb-c.h"

#define COPY_GONE        1 /* the entry no longer exists */
#define COPY_LEASED      2 /* a process holds a write lease on the file (fcntl(2)) */
#define COPY_FD_PATH_MAX 32

struct copy_inode {
    int fd; /* open for I/O for a regular file or directory, otherwise O_PATH; -1: closed */
    struct stat st;
};

void copy_inode_fini(struct copy_inode *i);

/** copy_fd_path() - the name of @fd in /proc. It refers to the inode itself, even for a symbolic
 * link. Return: @out. */
const char *copy_fd_path(int fd, char out[COPY_FD_PATH_MAX]);

/**
 * copy_inode_open() - open the entry @name of the directory @dir for reading, whatever it is now
 * @out: must be closed; release it with copy_inode_fini() whatever the result
 *
 * Return: 0; COPY_GONE; COPY_LEASED; SW_E_UNSUPPORTED for a mount point; -errno.
 * syscalls: openat2
 */
[[nodiscard]] int copy_inode_open(struct copy_inode *out, int dir, const char *name,
                                  struct sw_err *err);

/** copy_inode_describe() - the metadata and access time of @i, without a name. Release @out with
 * pb_free(). Return: 0; -errno. */
[[nodiscard]] int copy_inode_describe(const struct copy_inode *i, Swarm__V1__CopyEntry **out,
                                      struct sw_err *err);

/** copy_inode_apply() - give @fd, opened as in struct copy_inode, the owner, extended attributes,
 * permissions and times of @m. It must have the type of @m. Return: 0; -errno. */
[[nodiscard]] int copy_inode_apply(int fd, const Swarm__V1__CopyEntry *m, struct sw_err *err);

#endif
