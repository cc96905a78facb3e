/* SPDX-License-Identifier: Apache-2.0 */
#include "common/base/path.h"

#include <string.h>

#include "common/base/alloc.h"

char *sw_path_clean(const char *path)
{
    char *out = sw_malloc(strlen(path) + 2);
    const size_t root = *path == '/';
    size_t fixed = root; /* the root, or the leading ".." components */
    size_t len = root;

    out[0] = '/';
    for (size_t n; *path != '\0'; path += n + (path[n] == '/')) {
        bool up;

        n = strcspn(path, "/");
        up = n == 2 && path[0] == '.' && path[1] == '.';
        if (up && len > fixed) {
            while (--len > fixed && out[len] != '/')
                continue;
        } else if (n > 0 && !(n == 1 && *path == '.') && !(up && root)) {
            if (len > root)
                out[len++] = '/';
            memcpy(out + len, path, n);
            len += n;
            fixed = up ? len : fixed;
        }
    }
    if (len == 0)
        out[len++] = '.';
    out[len] = '\0';
    return out;
}

char *sw_path_join(const char *directory, const char *path)
{
    SW_CLEANUP(sw_free_ptr) char *whole = sw_asprintf("%s/%s", directory, path);

    return sw_path_clean(whole);
}

bool sw_path_is_local(const char *path)
{
    SW_CLEANUP(sw_free_ptr) char *clean = sw_path_clean(path);

    return *clean != '/' && strcmp(clean, "..") != 0 && strncmp(clean, "../", 3) != 0;
}

const char *sw_path_base(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash != NULL ? slash + 1 : path;
}
