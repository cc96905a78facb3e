/* SPDX-License-Identifier: Apache-2.0
 * path.h - file paths as text. Nothing here looks at the file system or follows links. Pure. */
#ifndef SWARM_COMMON_BASE_PATH_H
#define SWARM_COMMON_BASE_PATH_H

#include <stdbool.h>

/** sw_path_clean() - Go's path.Clean(): "/../a/./b/../c/" becomes "/a/c", "a/../../b" becomes "../b",
 * and "" becomes ".". Returned; release with sw_free(). */
char *sw_path_clean(const char *path);

/** sw_path_join() - sw_path_clean() of "@directory/@path". An empty @directory is the root. */
char *sw_path_join(const char *directory, const char *path);

/** sw_path_is_local() - true if @path is relative, and ".." does not lead above its start. */
bool sw_path_is_local(const char *path);

/** sw_path_base() - what follows the last slash; all of @path if it has none. Borrowed from @path. */
const char *sw_path_base(const char *path);

#endif
