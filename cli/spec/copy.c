/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/spec/copy.h"

#include <string.h>

#include "cli/base/text.h"
#include "common/base/path.h"

const char *copy_split(const char *s, char **container)
{
    const char *path = *s == '/' || *s == '.' ? NULL : text_cut(s, ':', container);

    if (path != NULL)
        return path;
    if (*s != '/' && *s != '.')
        sw_free(*container);
    *container = cli_strdup("");
    return s;
}

/* Whether the last component of @path is ".", which selects a directory's contents. */
static bool ends_in_dot(const char *path)
{
    size_t n = strlen(path);

    while (n > 1 && path[n - 1] == '/')
        n--;
    return n > 0 && path[n - 1] == '.' && (n == 1 || path[n - 2] == '/');
}

void copy_cut(const char *path, char **folder, char **last)
{
    SW_CLEANUP(sw_free_ptr) char *clean = sw_path_clean(path);
    const char *slash = strrchr(clean, '/');

    if (ends_in_dot(path)) {
        *folder = cli_strdup(clean);
        *last = cli_strdup(".");
    } else if (slash == NULL) {
        *folder = cli_strdup(".");
        *last = cli_strdup(clean);
    } else {
        *folder = slash == clean ? cli_strdup("/") : cli_strndup(clean, (size_t)(slash - clean));
        *last = cli_strdup(slash[1] != '\0' ? slash + 1 : "/");
    }
}

char *copy_clean(const char *folder, const char *path)
{
    SW_CLEANUP(sw_free_ptr)
    char *whole = *path == '/' ? cli_strdup(path) : cli_printf("%s/%s", folder, path);
    SW_CLEANUP(sw_free_ptr) char *clean = sw_path_clean(whole);
    const char *slash = text_suffix(clean, "/") ? "" : "/";

    if (ends_in_dot(path))
        return cli_printf("%s%s.", clean, slash);
    return cli_printf("%s%s", clean, text_suffix(path, "/") ? slash : "");
}

void copy_plan_fini(struct copy_plan *p)
{
    sw_free(p->folder);
    sw_free(p->from);
    sw_free(p->to);
    *p = (struct copy_plan){ .folder = NULL };
}

int copy_plan(const struct copy_end *from, const char *named, const struct copy_end *to,
              struct copy_plan *out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *from_folder = NULL;

    *out = (struct copy_plan){ .folder = NULL };
    if (to->exists && to->is_folder) {
        out->folder = cli_strdup(to->path);
        return 0;
    }
    if (to->exists && from->is_folder)
        return sw_err_set(err, SW_E_INVALID, "cannot copy directory");
    if (!from->is_folder && (text_suffix(to->path, "/") || ends_in_dot(to->path)))
        return sw_err_set(err, SW_E_INVALID, "no such directory");
    copy_cut(to->path, &out->folder, &out->to);
    copy_cut(from->path, &from_folder, &out->from);
    if (named != NULL) {
        sw_free(out->from);
        out->from = cli_strdup(named);
    }
    return 0;
}

char *copy_name(const struct copy_plan *p, const char *name)
{
    size_t n;

    if (p->from == NULL)
        return cli_strdup(name);
    if (strcmp(p->from, "/") == 0)
        return cli_printf("%s%s%s", p->to, *name == '/' || *name == '\0' ? "" : "/", name);
    n = strlen(p->from);
    if (strncmp(name, p->from, n) != 0 || (name[n] != '\0' && name[n] != '/'))
        return cli_strdup(name);
    return cli_printf("%s%s", p->to, name + n);
}
