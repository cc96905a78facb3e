/* SPDX-License-Identifier: Apache-2.0
 * sources.h - resolve the sources of a COPY, including wildcards, within a directory tree. */
#ifndef SWARM_AGENT_BUILD_COPY_SOURCES_H
#define SWARM_AGENT_BUILD_COPY_SOURCES_H

#include <stdbool.h>

#include "common/base/err.h"
#include "common/base/strs.h"

/**
 * sources_find() - append the paths that match @word to @out, sorted by name
 * @root: neither ".." nor a symbolic link can escape this directory
 * @word: may contain "*", "?" and "[a-z]", which match within one path component
 * @out:  paths relative to @root; "" for @root itself
 *
 * Blocks, so call it on a worker thread.
 *
 * Return: 0, even if a pattern matches nothing; SW_E_NOT_FOUND if a path without wildcards does not
 * exist; -errno.
 */
[[nodiscard]] int sources_find(int root, const char *word, struct sw_strs *out, struct sw_err *err);

struct source {
    int dir;    /* the file's parent directory, or the directory itself */
    char *name; /* name within @dir; "" for a directory */
    bool folder;
};
/** source_open() - open one of the paths, following a final symbolic link within @root. Release
 * @out with source_fini().
 * Return: 0; -errno. */
[[nodiscard]] int source_open(int root, const char *path, struct source *out, struct sw_err *err);
void source_fini(struct source *s);

#endif
