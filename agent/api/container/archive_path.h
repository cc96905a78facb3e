/* SPDX-License-Identifier: Apache-2.0
 * archive_path.h - interprets the path argument of docker cp and builds the stat header for it. */
#ifndef SWARM_AGENT_API_CONTAINER_ARCHIVE_PATH_H
#define SWARM_AGENT_API_CONTAINER_ARCHIVE_PATH_H

#include <jansson.h>
#include <limits.h>
#include <stdbool.h>
#include <sys/stat.h>

struct archive_path {
    char folder[PATH_MAX];   /* the directory to open: "/a" for "/a/b", "/a/b" for "/a/b/" */
    char name[NAME_MAX + 1]; /* the entry in it: "b" for "/a/b", "." for "/a/b/" */
    char as[NAME_MAX + 1];   /* its name in the archive: "b"; "." for "/a/b/."; "" for "/" */
};

/** archive_path_clean() - normalize @path lexically: "/a/../b//./c" becomes "/b/c", and the root stays "/".
 * Return: false if it is too long. */
bool archive_path_clean(const char *path, char out[PATH_MAX]);

/** archive_path_read() - split the client's @path. A relative path starts at "/", and ".." is
 * resolved lexically. Does no I/O. Return: false if the path is too long. */
bool archive_path_read(struct archive_path *out, const char *path);

/** archive_path_json() - a file name as a JSON string. As in Go's encoder, each byte that is not
 * valid UTF-8 becomes U+FFFD. Return: a new string. */
json_t *archive_path_json(const char *path);

/** archive_path_stat() - build the JSON for the header X-Docker-Container-Path-Stat. @target: the
 * target of a symbolic link, otherwise "". Return: a new object. */
json_t *archive_path_stat(const char *as, const struct stat *st, const char *target);

#endif
