/* SPDX-License-Identifier: Apache-2.0
 * owner.c - give imported files to the first container that could not write to them otherwise.
 *
 * An empty file marks such a volume, and has the owner that the files have. The import puts it beside the files, and the
 * first task moves it to the records. It is removed last, so an interrupted change is continued. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "agent/sandbox/core/copy_tree.h"
#include "agent/volume/project/priv.h"
#include "common/base/alloc.h"

#define RECORD "imported-owner"

static constexpr unsigned DEPTH_MAX = 128; /* each level takes descriptors and stack */
static constexpr int DIFFERS = 1;

struct walk {
    uint32_t uid;
    const struct project_update *u; /* has the new owner; NULL to compare only */
    unsigned depth;
    size_t matched;
};

static int visit(void *arg, int dir, const char *name)
{
    struct walk *w = arg;
    PROJECT_FILE(f);
    int r;

    if (w->depth == 0 && strcmp(name, PROJECT_COLLECTED) == 0)
        return 0;
    r = project_file_open(&f, dir, name);
    if (r < 0 || f.st.st_mode == 0)
        return r;
    if (w->u == nullptr && (f.st.st_uid != w->uid || w->depth == DEPTH_MAX))
        return DIFFERS;
    if (w->u != nullptr && w->u->canceled)
        return -ECANCELED;
    /* The top directory belongs to root if the archive had no entry for it. */
    if (w->u != nullptr && (f.st.st_uid == w->uid || (w->depth == 0 && f.st.st_uid == 0)) &&
        fchownat(f.fd, "", w->u->uid, w->u->gid, AT_EMPTY_PATH) < 0)
        return -errno;
    w->matched++;
    if (!S_ISDIR(f.st.st_mode) || w->depth > DEPTH_MAX)
        return 0;
    w->depth++;
    r = copy_tree_each(f.fd, visit, w);
    w->depth--;
    return r;
}

int project_mark_owner(int root, uint32_t uid)
{
    struct walk w = { .uid = uid };
    SW_CLEANUP(sw_close_ptr) int mark = -1;
    struct stat st;
    int r;

    if (fstatat(root, SW_PROJECT_RECORDS, &st, AT_SYMLINK_NOFOLLOW) == 0)
        return 0; /* an export has the owners that tasks have chosen */
    r = copy_tree_each(root, visit, &w);
    if (r != 0 || w.matched == 0)
        return r < 0 ? r : 0;
    if (fstat(root, &st) < 0 ||
        (mark = openat(root, PROJECT_OWNER_MARK,
                       O_WRONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600)) < 0 ||
        fchown(mark, uid, (gid_t)-1) < 0 ||
        futimens(root, (const struct timespec[]){ st.st_atim, st.st_mtim }) < 0)
        return -errno;
    return PROJECT_MARKED;
}

static bool exists(const char *volume, const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", volume, name);
    struct stat st;

    return lstat(path, &st) == 0;
}

static int take_over(const struct project_update *u, bool needs_files, int root)
{
    SW_CLEANUP(sw_close_ptr) int records = project_make_dir(root, SW_PROJECT_RECORDS);
    struct stat st;
    int r;

    if (records < 0)
        return records;
    if (renameat(root, PROJECT_OWNER_MARK, records, RECORD) < 0 && errno != ENOENT)
        return -errno;
    if (!needs_files)
        return 0;
    if (fstatat(records, RECORD, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return errno == ENOENT ? 0 : -errno;
    r = st.st_uid != u->uid
            ? visit(&(struct walk){ .uid = st.st_uid, .u = u }, root, SW_PROJECT_ROOT)
            : 0;
    if (r == 0 && (syncfs(records) < 0 || unlinkat(records, RECORD, 0) < 0))
        return -errno;
    return r;
}

int project_take_over_import(const struct project_update *u, struct sw_err *err)
{
    SW_CLEANUP(project_volume_close) struct project_volume v = { .root = -1 };
    const bool needs_files = !u->read_only && !u->is_root;
    int r;

    if (!exists(u->volume, PROJECT_OWNER_MARK) &&
        !(needs_files && exists(u->volume, SW_PROJECT_RECORDS "/" RECORD)))
        return 0;
    r = project_volume_open(&v, u->volume, LOCK_EX);
    if (r == 0)
        r = take_over(u, needs_files, v.root);
    return r < 0 ? sw_err_errno(err, -r, "change the owner of the imported files") : 0;
}
