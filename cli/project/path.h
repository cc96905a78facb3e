/* SPDX-License-Identifier: Apache-2.0
 * path.h - the paths of a project, and the names of their volumes. Pure.
 *
 * Paths are absolute and clean unless they are called relative. A relative path is ".", "..", or
 * starts with "./" or "../". Release results that are not const with sw_free(). */
#ifndef SWARM_CLI_PROJECT_PATH_H
#define SWARM_CLI_PROJECT_PATH_H

#include "cli/base/mem.h"

/** project_below() - what follows @dir in @path: "" or "/a/b". Borrowed; NULL if it is outside. */
const char *project_below(const char *dir, const char *path);
/** project_nearest() - the longest of @dirs at or above @path. Borrowed; NULL if there is none. */
const char *project_nearest(const struct strv *dirs, const char *path);
/** project_contains_any() - whether one of @paths is at or below @dir. */
bool project_contains_any(const char *dir, const struct strv *paths);
/** project_join() - @dir and @rest as one clean path. */
char *project_join(const char *dir, const char *rest);
/** project_relative() - @path, relative to @dir. */
char *project_relative(const char *dir, const char *path);

/** project_volume_name() - such as "shop.data--db" for "./data/db". Clusters store these names, so
 * the encoding must never change. */
char *project_volume_name(const char *stack, const char *relative);
/** project_volume_path() - the inverse. Return: NULL if @name is not that of a project volume of
 * @stack, or was shortened. */
char *project_volume_path(const char *stack, const char *name);

#endif
