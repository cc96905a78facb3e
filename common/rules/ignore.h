/* SPDX-License-Identifier: Apache-2.0
 * ignore.h - .dockerignore: which files are excluded from a build context. Pure.
 *
 * The file has one pattern per line and is normalized by sw_text_clean(). "#" starts a comment and
 * "!" an exception; the last matching line wins. "*" and "?" match within one path component, "**"
 * matches any number of directories. A pattern that matches a directory also matches everything in
 * it.
 *
 * Source: Docker's documentation of .dockerignore; moby/patternmatcher. */
#ifndef SWARM_COMMON_RULES_IGNORE_H
#define SWARM_COMMON_RULES_IGNORE_H

#include <stdbool.h>

#include "common/base/buf.h"
#include "common/base/err.h"
#include "common/base/strs.h"

struct sw_ignore; /* opaque */

/**
 * sw_ignore_parse() - parse a .dockerignore file
 * @out:  returned; release with sw_ignore_free()
 * @text: the whole file; modified in place
 *
 * Return: 0; SW_E_INVALID "line 3: ...", without the file's name; -ENOMEM.
 */
[[nodiscard]] int sw_ignore_parse(struct sw_ignore **out, struct sw_buf *text, struct sw_err *err);
void sw_ignore_free(struct sw_ignore *g); /* NULL is fine */

/** sw_ignore_has() - true if @path ("a/b", relative to the context) is excluded. Always false if @g
 * is NULL. */
bool sw_ignore_has(const struct sw_ignore *g, const char *path);
/** sw_ignore_enters() - true if an exception may match something below the excluded directory
 * @path, so that it must be walked anyway. */
bool sw_ignore_enters(const struct sw_ignore *g, const char *path);
/** sw_ignore_lines() - append the normalized patterns ("a/b", "!a/b/c"), for a peer that does the
 * matching itself. Return: 0; -ENOMEM. */
[[nodiscard]] int sw_ignore_lines(const struct sw_ignore *g, struct sw_strs *out);

#endif
