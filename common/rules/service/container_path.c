/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/service/container_path.h"

#include <string.h>

#include "common/base/macro.h"

bool sw_container_path_contains(const char *dir, const char *path)
{
    for (;;) {
        size_t n;

        dir += strspn(dir, "/");
        path += strspn(path, "/");
        if (*dir == '\0')
            return true;
        n = strcspn(dir, "/");
        if (n != strcspn(path, "/") || memcmp(dir, path, n) != 0)
            return false;
        dir += n;
        path += n;
    }
}

bool sw_container_path_equal(const char *a, const char *b)
{
    return sw_container_path_contains(a, b) && sw_container_path_contains(b, a);
}

bool sw_container_path_is_temporary(const char *path)
{
    static const char *const trees[] = { "/run",     "/tmp",     "/var/lock",
                                         "/var/log", "/var/run", "/var/tmp" };

    for (size_t i = 0; i < SW_ARRAY_LEN(trees); i++) {
        if (sw_container_path_contains(trees[i], path))
            return true;
    }
    return false;
}
