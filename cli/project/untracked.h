/* SPDX-License-Identifier: Apache-2.0
 * untracked.h - the paths that Git does not track, and the patterns that ignore them. The calls block. */
#ifndef SWARM_CLI_PROJECT_UNTRACKED_H
#define SWARM_CLI_PROJECT_UNTRACKED_H

#include "cli/project/git.h"
#include "common/rules/ignore.h"

/** project_list_untracked() - append the untracked entries of the tracked directories at and below @dir to @out, also
 * ".git". Directories that @ignore excludes entirely are not read; it is relative to @dir, and may be NULL. */
void project_list_untracked(const struct project_git *g, const char *dir,
                            const struct sw_ignore *ignore, struct strv *out);
/** project_list_entries() - append the entries of the directory @dir to @out. A symbolic link has none. */
void project_list_entries(const char *dir, struct strv *out);

/** project_has_content() - whether a file or a link is at or below @path that is no placeholder, and that @ignore does not
 * exclude. That is relative to @dir, and both may be NULL. What cannot be read counts as content. */
bool project_has_content(const char *path, const char *dir, const struct sw_ignore *ignore);
/** project_is_directory() - whether @path is one, and no link to one. */
bool project_is_directory(const char *path);
/** project_is_placeholder() - whether @path has a name such as ".gitkeep" or ".DS_Store". Pure. */
bool project_is_placeholder(const char *path);
/** project_is_ignore_file() - whether @path has the name of a .dockerignore. Pure. */
bool project_is_ignore_file(const char *path);
/** project_is_recovery_key() - whether @path is a regular file for which sw_is_recovery_key() holds. */
bool project_is_recovery_key(const char *path);

/**
 * project_find_patterns() - ask Git which pattern ignores each of @paths
 * @out: gets path -> "FILE:PATTERN" for those that are ignored, such as "logs/.gitignore:*". The file of
 *       a pattern that only this clone or this user has is given as ".gitignore", so that all clones agree.
 *
 * Return: 0, also without Git; the errors of process_wait().
 */
[[nodiscard]] int project_find_patterns(const struct strv *paths, json_t *out, struct sw_err *err);

#endif
