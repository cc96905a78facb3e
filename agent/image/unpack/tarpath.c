/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/unpack/tarpath.h"

#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/path.h"

#define WH     ".wh."
#define WH_WH  ".wh..wh."
#define OPAQUE ".wh..wh..opq"

bool tarpath_clean(const char *in, char *out, size_t size)
{
    SW_CLEANUP(sw_free_ptr) char *clean = sw_path_join(".", in);

    return sw_path_is_local(clean) &&
           (size_t)snprintf(out, size, "%s", strcmp(clean, ".") != 0 ? clean : "") < size;
}

enum tarpath_kind tarpath_kind(const char *path, char *target, size_t size)
{
    const char *slash = strrchr(path, '/');
    const char *base = slash == NULL ? path : slash + 1;
    int dir_len = (int)(base - path);

    if (strncmp(base, WH, strlen(WH)) != 0)
        return TARPATH_PLAIN;
    if (strcmp(base, OPAQUE) == 0) {
        snprintf(target, size, "%.*s", dir_len > 0 ? dir_len - 1 : 0, path);
        return TARPATH_OPAQUE;
    }
    if (strncmp(base, WH_WH, strlen(WH_WH)) == 0)
        return TARPATH_IGNORE;
    base += strlen(WH);
    if (*base == '\0' || strcmp(base, ".") == 0 || strcmp(base, "..") == 0)
        return TARPATH_IGNORE; /* would remove the folder or its parent */
    snprintf(target, size, "%.*s%s", dir_len, path, base);
    return TARPATH_WHITEOUT;
}

const char *tarpath_below(const char *path, const char *directory)
{
    const size_t len = strlen(directory);

    if (strncmp(path, directory, len) != 0)
        return NULL;
    if (len == 0 || path[len] == '\0')
        return path + len;
    return path[len] == '/' ? path + len + 1 : NULL;
}
