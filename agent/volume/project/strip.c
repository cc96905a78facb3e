/* SPDX-License-Identifier: Apache-2.0
 * strip.c - the leading directories of an extracted archive, such as "data" after "tar cf x.tar /data". */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/sandbox/core/copy_tree.h"
#include "agent/volume/project/priv.h"
#include "common/base/alloc.h"

#define STRIPPED SW_PROJECT_RECORDS ".stripped"

static int add_name(void *names, int, const char *name)
{
    if (strcmp(name, PROJECT_COLLECTED) != 0)
        sw_strs_add(names, name);
    return 0;
}

static int add_first_two(void *names, int dir, const char *name)
{
    return add_name(names, dir, name) == 0 && ((struct sw_strs *)names)->n > 1;
}

/* If the directory @path has only one entry, and that is a directory, appends its name. */
static bool descend(int root, struct sw_buf *path)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    SW_CLEANUP(sw_close_ptr)
    int dir = project_open_dir(root, path->len > 0 ? sw_buf_str(path) : ".");
    SW_CLEANUP(sw_close_ptr) int only = -1;

    if (dir < 0 || copy_tree_each(dir, add_first_two, &names) != 0 || names.n != 1)
        return false;
    only = project_open_dir(dir, names.v[0]);
    if (only < 0)
        return false;
    sw_buf_printf(path, "%s%s", path->len > 0 ? "/" : "", names.v[0]);
    return true;
}

static bool ends_with_path(const char *target, const char *path)
{
    size_t n = strlen(target);

    while (n > 0 && target[n - 1] == '/')
        n--;
    return n > strlen(path) && target[n - strlen(path) - 1] == '/' &&
           strncmp(target + n - strlen(path), path, strlen(path)) == 0;
}

char *project_find_leading_target(int root, const struct sw_strs *targets)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf path = SW_BUF_INIT;

    for (unsigned depth = 0; depth < PROJECT_STRIP_MAX && descend(root, &path); depth++) {
        for (size_t i = 0; i < targets->n; i++) {
            if (ends_with_path(targets->v[i], sw_buf_str(&path)))
                return sw_strdup(sw_buf_str(&path));
        }
    }
    return nullptr;
}

/* @path is first moved aside, because it may have an entry with the name of its first component. */
static int move_up(int root, const char *path)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    SW_CLEANUP(sw_free_ptr) char *first = sw_strndup(path, strcspn(path, "/"));
    SW_CLEANUP(sw_close_ptr) int dir = project_open_dir(root, path);
    struct stat st;
    int r = dir < 0 ? dir : copy_tree_each(dir, add_name, &names);

    if (r < 0)
        return r;
    if (fstat(dir, &st) < 0 || renameat2(root, path, root, STRIPPED, RENAME_NOREPLACE) < 0)
        return -errno;
    r = copy_tree_remove(root, first);
    for (size_t i = 0; r == 0 && i < names.n; i++)
        r = renameat2(dir, names.v[i], root, names.v[i], RENAME_NOREPLACE) < 0 ? -errno : 0;
    if (r == 0)
        r = copy_tree_attributes(dir, root);
    if (r == 0 && (unlinkat(root, STRIPPED, AT_REMOVEDIR) < 0 ||
                   futimens(root, (const struct timespec[]){ st.st_atim, st.st_mtim }) < 0))
        return -errno;
    return r;
}

int project_strip_components(int root, unsigned n, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf path = SW_BUF_INIT;
    int r;

    for (unsigned depth = 0; depth < n; depth++) {
        if (!descend(root, &path))
            return sw_err_set(err, SW_E_INVALID,
                              "cannot strip %u leading director%s: all files of the archive have "
                              "only %u in common",
                              n, n == 1 ? "y" : "ies", depth);
    }
    r = n > 0 ? move_up(root, sw_buf_str(&path)) : 0;
    return r < 0 ? sw_err_errno(err, -r, "strip the leading directories") : 0;
}
