/* SPDX-License-Identifier: Apache-2.0
 * A path is resolved once, inside the container's root (inroot.h). After that only file descriptors
 * are used. */
#include "agent/api/container/archive_stat.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agent/container/ctr.h"
#include "agent/sandbox/container.h"
#include "agent/sandbox/core/inroot.h"
#include "common/base/alloc.h"

#define LOOKUP_TIMEOUT_MS 20000

struct lookup {
    struct archive_found found; /* must be first: done() receives this pointer */
    enum archive_for what;
    bool only_stat;
    struct ctr_files *files;
    char *path, *name;
};

static void lookup_free(void *data)
{
    struct lookup *k = data;

    container_root_close((const int[]){ k->found.dir, k->found.root, k->found.lease }, 3);
    sw_buf_fini(&k->found.unmounted);
    ctr_files_free(k->files);
    sw_free(k->path);
    sw_free(k->name);
    sw_free(k);
}

/* ---- the thread ------------------------------------------------------------------------------ */

static int path_error(const struct lookup *k, int r, struct sw_err *err)
{
    if (r == -ENOENT || r == -ENOTDIR)
        return sw_err_set(err, SW_E_NOT_FOUND, "Could not find the file %s in container %s",
                          k->path, k->name);
    return sw_err_errno(err, -r, "%s", k->path);
}

/* Finds the target of a symbolic link as the container sees it. */
static void link_target(int root, struct archive_found *f)
{
    SW_CLEANUP(sw_free_ptr) char *whole = sw_asprintf("%s/%s", f->at.folder, f->at.name);
    SW_CLEANUP(sw_close_ptr) int fd = inroot_open(root, whole, O_PATH, 0);
    char self[64];
    ssize_t n = -1;

    if (fd >= 0) {
        (void)snprintf(self, sizeof(self), "/proc/self/fd/%d", fd);
        n = readlink(self, f->target, sizeof(f->target) - 1);
    }
    if (n < 0) /* a dangling link */
        n = readlinkat(f->dir, f->at.name, f->target, sizeof(f->target) - 1);
    f->target[n > 0 ? n : 0] = '\0';
}

static int find_file(struct lookup *k, int root, struct sw_err *err)
{
    struct archive_found *f = &k->found;

    f->dir = inroot_open(root, f->at.folder, O_PATH | O_DIRECTORY, 0);
    if (f->dir == -ENOTDIR && strcmp(f->at.name, ".") == 0) /* "/file/" */
        return sw_err_set(err, SW_E_INTERNAL, "lstat %s: not a directory", k->path);
    if (f->dir < 0)
        return path_error(k, f->dir, err);
    if (fstatat(f->dir, f->at.name, &f->st, AT_SYMLINK_NOFOLLOW) < 0)
        return path_error(k, -errno, err);
    if (S_ISLNK(f->st.st_mode))
        link_target(root, f);
    return 0;
}

/* Opens the directory to extract into. A symlink to a directory is accepted. */
static int find_folder(struct lookup *k, const struct ctr_root *root, const char *path,
                       struct sw_err *err)
{
    struct statvfs fs = { 0 };
    struct stat at;
    struct stat top;
    int dir;

    dir = k->found.dir = inroot_open(root->fd, path, O_PATH | O_DIRECTORY, 0);
    if (dir == -ENOTDIR)
        return sw_err_set(err, SW_E_INVALID, "extraction point is not a directory");
    if (dir < 0)
        return path_error(k, dir, err);
    if (fstatvfs(dir, &fs) == 0 && fstat(dir, &at) == 0 && fstat(root->fd, &top) == 0) {
        bool of_image = at.st_dev == top.st_dev;

        if ((fs.f_flag & ST_RDONLY) != 0 || (of_image && root->read_only))
            return sw_err_set(err, SW_E_FORBIDDEN, "%s is marked read-only",
                              of_image ? "container rootfs" : "mounted volume");
    }
    return 0;
}

static int lookup(void *data, struct sw_err *err)
{
    struct lookup *k = data;
    struct ctr_root root = { .fd = -1 };
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", k->found.at.folder, k->found.at.name);
    int r = ctr_files_open(k->files, k->what == ARCHIVE_INTO ? path : NULL, &root, err);

    if (r < 0)
        return r;
    k->found.lease = root.lease;
    k->found.uid = root.uid;
    k->found.gid = root.gid;
    k->found.ids = root.ids;
    if (k->what == ARCHIVE_WHOLE) {
        k->found.dir = root.fd;
        return 0;
    }
    k->found.lacks_volume =
        k->what == ARCHIVE_INTO
            ? ctr_files_lack_volume(k->files, root.fd, path, ".")
            : ctr_files_lack_volume(k->files, root.fd, k->found.at.folder, k->found.at.name);
    if (k->what == ARCHIVE_INTO || k->found.lacks_volume) {
        k->found.root = root.fd;
        if (k->found.lacks_volume)
            return 0;
        r = ctr_files_check_mounts(k->files, root.fd, path, ".", &k->found.unmounted, err);
        return r < 0 ? r : find_folder(k, &root, path, err);
    }
    /* After a failed HEAD, a client would go on with a copy into the parent directory. */
    if (!k->only_stat)
        r = ctr_files_check_mounts(k->files, root.fd, k->found.at.folder, k->found.at.name, NULL,
                                   err);
    if (r == 0)
        r = find_file(k, root.fd, err);
    if (r == 0 && S_ISLNK(k->found.st.st_mode))
        k->found.link_lacks_volume = ctr_files_lack_volume(k->files, root.fd, path, ".");
    (void)close(root.fd);
    return r;
}

/* ---- the loop -------------------------------------------------------------------------------- */

int archive_stat(struct sw_work **out, struct uv_loop_s *loop, const struct ctr *b,
                 const struct archive_query *q,
                 void (*done)(void *arg, void *found, const struct sw_err *err), void *arg,
                 struct sw_err *err)
{
    struct lookup *k = sw_calloc(1, sizeof(*k));
    const struct sw_work_ops job = { .work = lookup,
                                     .done = done,
                                     .free = lookup_free,
                                     .data = k,
                                     .arg = arg,
                                     .deadline_ms = LOOKUP_TIMEOUT_MS,
                                     .what = "resolve a path in the container" };
    int r;

    k->found.dir = k->found.root = k->found.lease = -1;
    k->what = q->what == ARCHIVE_INTO_READ_ONLY ? ARCHIVE_INTO : q->what;
    k->only_stat = q->only_stat;
    k->path = sw_strdup(q->path != NULL ? q->path : "");
    k->name = sw_strdup(q->name);
    if (q->what != ARCHIVE_WHOLE && !archive_path_read(&k->found.at, q->path))
        r = path_error(k, -ENAMETOOLONG, err);
    else
        r = ctr_files_new(&k->files, b, q->reached, q->servers, err);
    if (r == 0 && q->what == ARCHIVE_INTO_READ_ONLY)
        r = ctr_files_allow_writes(k->files, b, err);
    if (r == 0)
        r = sw_work_start(out, loop, &job, err);
    if (r < 0)
        lookup_free(k);
    return r;
}
