/* SPDX-License-Identifier: Apache-2.0
 * import.c - move the data of an ordinary volume, such as an imported one, to SW_PROJECT_ROOT.
 *
 * The data may itself have an entry with that name, so it is collected in a directory that is renamed
 * last. Until then the volume is an ordinary one, and the next call continues. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/sandbox/core/copy_tree.h"
#include "agent/volume/project/priv.h"
#include "common/base/alloc.h"

static int add_name(void *names, int dir, const char *name)
{
    (void)dir;
    if (strcmp(name, "lost+found") != 0 && strcmp(name, PROJECT_OWNER_MARK) != 0)
        sw_strs_add(names, name);
    return 0;
}

/* A backup that an archive command has made has no records. */
static bool has_project_layout(const struct sw_strs *names)
{
    return names->n == 0 || sw_strs_has(names, SW_PROJECT_RECORDS) ||
           (sw_strs_has(names, SW_PROJECT_ROOT) &&
            names->n == (sw_strs_has(names, PROJECT_KEPT) ? 2u : 1u));
}

bool project_is_ambiguous(int root)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

    return copy_tree_each(root, add_name, &names) == 0 && names.n > 0 &&
           !sw_strs_has(&names, SW_PROJECT_RECORDS) && has_project_layout(&names);
}

static int collect(int root, const struct sw_strs *names)
{
    SW_CLEANUP(sw_close_ptr) int to = project_make_dir(root, PROJECT_COLLECTED);
    const int r = to < 0 ? to : copy_tree_attributes(root, to);

    if (r < 0)
        return r;
    for (size_t i = 0; i < names->n; i++) {
        if (strcmp(names->v[i], PROJECT_COLLECTED) != 0 &&
            renameat2(root, names->v[i], to, names->v[i], RENAME_NOREPLACE) < 0)
            return -errno;
    }
    return fsync(to) < 0 || fsync(root) < 0 ? -errno : 0;
}

int project_mark_as_content(int root)
{
    return mkdirat(root, PROJECT_COLLECTED, 0700) < 0 ? -errno : 0;
}

char *project_import_source(int root, bool is_file)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

    if (copy_tree_each(root, add_name, &names) < 0 || has_project_layout(&names))
        return nullptr;
    return sw_strdup(is_file && names.n == 1 ? names.v[0] : ".");
}

int project_import(int root, bool is_file)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    int r = copy_tree_each(root, add_name, &names);
    const char *from = PROJECT_COLLECTED;

    if (r < 0 || has_project_layout(&names))
        return r;
    if (is_file && names.n == 1)
        from = names.v[0];
    else
        r = collect(root, &names);
    if (r == 0 &&
        (renameat2(root, from, root, SW_PROJECT_ROOT, RENAME_NOREPLACE) < 0 || fsync(root) < 0))
        return -errno;
    return r;
}
