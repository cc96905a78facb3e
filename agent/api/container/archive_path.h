/* SPDX-License-Identifier: Apache-2.0
 * archive_path.h - which file of a container docker cp means, and what it is told of it. */
#ifndef SWARM_AGENT_API_CONTAINER_ARCHIVE_PATH_H
#define SWARM_AGENT_API_CONTAINER_ARCHIVE_PATH_H

#include <jansson.h>
#include <limits.h>
#include <stdbool.h>
#include <sys/stat.h>

struct archive_path {
    char folder[PATH_MAX];   /* where to look for it: "/a" of "/a/b", "/a/b" of "/a/b/" */
    char name[NAME_MAX + 1]; /* there: "b"; "." of "/a/b/" */
    char as[NAME_MAX + 1];   /* what an archive calls it: "b"; "." of "/a/b/."; "" of the root */
};

/** archive_path_read() - @path: as the client has it: relative is below "/", ".." goes by the text.
 * Return: false: it is too long. Pure. */
bool archive_path_read(struct archive_path *out, const char *path);

/** archive_path_stat() - as X-Docker-Container-Path-Stat has it. @target: of a symbolic link, else
 * "". Return: new object. */
json_t *archive_path_stat(const char *as, const struct stat *st, const char *target);

#endif
