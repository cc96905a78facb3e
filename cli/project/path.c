/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/project/path.h"

#include <string.h>

#include "cli/base/text.h"
#include "cli/client/digest.h"
#include "common/base/id.h"
#include "common/base/path.h"
#include "common/rules/service/volume_name.h"

#define WHOLE_PROJECT "__project"
#define DIGEST_CHARS  16

const char *project_below(const char *dir, const char *path)
{
    size_t n = strlen(dir);

    if (strcmp(dir, "/") == 0 && strcmp(path, "/") != 0)
        return path;
    return strncmp(dir, path, n) == 0 && (path[n] == '\0' || path[n] == '/') ? path + n : NULL;
}

const char *project_nearest(const struct strv *dirs, const char *path)
{
    const char *nearest = NULL;

    for (size_t i = 0; i < dirs->n; i++) {
        if (project_below(dirs->v[i], path) != NULL &&
            (nearest == NULL || strlen(dirs->v[i]) > strlen(nearest)))
            nearest = dirs->v[i];
    }
    return nearest;
}

bool project_contains_any(const char *dir, const struct strv *paths)
{
    for (size_t i = 0; i < paths->n; i++) {
        if (project_below(dir, paths->v[i]) != NULL)
            return true;
    }
    return false;
}

char *project_join(const char *dir, const char *rest)
{
    return sw_path_join(dir, rest);
}

char *project_relative(const char *dir, const char *path)
{
    SW_CLEANUP(sw_free_ptr) char *base = cli_strdup(dir);
    SW_CLEANUP(sw_buf_fini) struct sw_buf up = SW_BUF_INIT;

    while (project_below(base, path) == NULL) {
        SW_CLEANUP(sw_free_ptr) char *child = base;

        base = project_join(child, "..");
        sw_buf_puts(&up, up.len > 0 ? "/.." : "..");
    }
    return cli_printf("%s%s", up.len > 0 ? sw_buf_str(&up) : ".", project_below(base, path));
}

/* The name of a stack has no dot, and that of a declared volume continues with "_". The encoding is
 * reversible because, after "stack rm", the managers know only the names of the volumes. */
char *project_volume_name(const char *stack, const char *relative)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf name = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *digest = NULL;

    if (strcmp(relative, ".") == 0)
        return cli_printf("%s." WHOLE_PROJECT, stack);
    sw_buf_printf(&name, "%s.", stack);
    sw_volume_name_add_path(&name, relative + (text_prefix(relative, "./") ? 2 : 0));
    if (name.len <= SW_VOLUME_PATH_NAME_MAX)
        return cli_take(&name);
    digest = digest_hex(relative);
    return cli_printf("%.*s__x%.*s", SW_VOLUME_PATH_NAME_MAX - DIGEST_CHARS - 3, sw_buf_str(&name),
                      DIGEST_CHARS, digest);
}

char *project_volume_path(const char *stack, const char *name)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf decoded = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *clean = NULL;
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    SW_CLEANUP(sw_free_ptr) char *encoded = NULL;
    const char *p;

    if (!text_prefix(name, stack) || name[strlen(stack)] != '.')
        return NULL;
    p = name + strlen(stack) + 1;
    if (strcmp(p, WHOLE_PROJECT) == 0)
        return cli_strdup(".");
    for (; *p != '\0'; p++) {
        uint8_t byte = (uint8_t)*p;

        if (text_prefix(p, "--")) {
            byte = '/';
            p++;
        } else if (text_prefix(p, "__")) {
            if (strlen(p) < 4 || !sw_hex_parse(p + 2, &byte, 1))
                return NULL;
            p += 3;
        }
        sw_buf_add(&decoded, &byte, 1);
    }
    clean = project_join(".", sw_buf_str(&decoded));
    path = cli_printf("%s%s", project_below("..", clean) != NULL ? "" : "./", clean);
    encoded = project_volume_name(stack, path);
    return strcmp(encoded, name) == 0 && strcmp(clean, ".") != 0 ? sw_steal(path) : NULL;
}
