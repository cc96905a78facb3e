/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/provision/package.h"

#include <stdio.h>
#include <string.h>

#include "cli/base/order.h"
#include "cli/base/text.h"

#define TIMESTAMP_DIGITS 14 /* see deploy/package */

bool package_name_parse(const char *path, struct package_name *out)
{
    const char *slash = strrchr(path, '/');
    const char *name = slash != NULL ? slash + 1 : path;
    struct package_name n;
    int end = 0;

    if (sscanf(name, "swarmd_%95[^_]_%15[a-z0-9].deb%n", n.version, n.arch, &end) != 2 ||
        end == 0 || name[end] != '\0')
        return false;
    *out = n;
    return true;
}

bool package_has_program(const char *package, const char *program)
{
    const char *rest;

    if (!text_prefix(package, program))
        return false;
    rest = package + strlen(program);
    return *rest == '\0' || (*rest == '.' && strlen(rest + 1) == TIMESTAMP_DIGITS &&
                             strspn(rest + 1, "0123456789") == TIMESTAMP_DIGITS);
}

const char *package_choose(const struct strv *paths, const char *arch, const char *program)
{
    struct package_name best = { 0 };
    const char *chosen = NULL;

    for (size_t i = 0; i < paths->n; i++) {
        struct package_name n;

        if (!package_name_parse(paths->v[i], &n) || strcmp(n.arch, arch) != 0 ||
            (program != NULL && !package_has_program(n.version, program)))
            continue;
        /* This orders the versions of .cmake/version as dpkg does. */
        if (chosen == NULL || natural_compare(n.version, best.version) > 0) {
            chosen = paths->v[i];
            best = n;
        }
    }
    return chosen;
}
