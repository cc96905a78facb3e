/* SPDX-License-Identifier: Apache-2.0
 * changes.c - compares a writable overlayfs layer with the layers below it.
 *
 * A directory is reported as modified if an entry was added to it or removed from it, or if its own
 * metadata changed. Source: kernel Documentation/filesystems/overlayfs.rst; moby
 * pkg/archive/changes.go. */
#include "agent/container/changes.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "agent/sandbox/core/rootfs_features.h"
#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/buf.h"
#include "common/base/fd.h"
#include "common/base/user_ns.h"
#include "common/io/file.h"

#define LAYERS_MAX 128
#define DEPTH_MAX  400

/* A directory of the image: one descriptor for each layer that contributes to it, highest first. */
struct merged {
    int fd[LAYERS_MAX];
    size_t n;
};

static void merged_close(struct merged *m)
{
    while (m->n > 0)
        (void)close(m->fd[--m->n]);
}

static void merged_free(struct merged **m)
{
    merged_close(*m);
    sw_free(*m);
}

static bool is_whiteout(const struct stat *st)
{
    return S_ISCHR(st->st_mode) && st->st_rdev == 0;
}

static bool is_opaque(int fd)
{
    char v;

    return fgetxattr(fd, sw_overlay_opaque_xattr(), &v, 1) == 1 && v == 'y';
}

/* Looks up @name in the image. @inside: filled if it is a directory. Return: whether it exists. */
static bool look_up(const struct merged *in, const char *name, struct stat *st,
                    struct merged *inside)
{
    bool found = false;

    for (size_t i = 0; i < in->n; i++) {
        struct stat now;
        int fd;

        if (fstatat(in->fd[i], name, &now, AT_SYMLINK_NOFOLLOW) < 0)
            continue;
        if (is_whiteout(&now) || (found && !S_ISDIR(now.st_mode)))
            break;
        if (!found)
            *st = now;
        found = true;
        if (!S_ISDIR(now.st_mode))
            break;
        fd = openat(in->fd[i], name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        if (fd < 0)
            continue;
        inside->fd[inside->n++] = fd;
        if (is_opaque(fd))
            break;
    }
    return found;
}

static int add(struct changes *c, const char *path, enum change_kind kind)
{
    if (!sw_array_try_reserve(c->list, c->n, c->cap))
        return -ENOMEM;
    c->list[c->n++] = (struct change){ .path = sw_strdup(path), .kind = kind };
    return 0;
}

static bool same_folder(const struct stat *a, const struct stat *b)
{
    return a->st_mode == b->st_mode && a->st_uid == b->st_uid && a->st_gid == b->st_gid &&
           a->st_mtim.tv_sec == b->st_mtim.tv_sec;
}

static int compare(struct changes *c, int upper, const struct merged *image, const char *path,
                   bool listed, unsigned depth);

/* @listed: whether @folder is in the list of changes already. */
static int compare_one(struct changes *c, int upper, const struct merged *image, const char *folder,
                       const char *name, bool *listed, unsigned depth)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", folder, name);
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    SW_CLEANUP(merged_free) struct merged *inside = sw_calloc(1, sizeof(*inside));
    struct stat now;
    struct stat was = { 0 };
    bool existed;
    bool changed;
    int r = 0;

    if (fstatat(upper, name, &now, AT_SYMLINK_NOFOLLOW) < 0)
        return 0; /* the entry was just removed */
    existed = look_up(image, name, &was, inside);
    if (!existed && is_whiteout(&now))
        return 0;
    changed = !(existed && S_ISDIR(now.st_mode) && S_ISDIR(was.st_mode) && same_folder(&now, &was));
    if ((!existed || is_whiteout(&now)) && !*listed && *folder != '\0') {
        r = add(c, folder, CHANGE_MODIFIED);
        *listed = true;
    }
    if (r == 0 && changed)
        r = add(c, path,
                is_whiteout(&now) ? CHANGE_DELETED
                : existed         ? CHANGE_MODIFIED
                                  : CHANGE_ADDED);
    if (r == 0 && S_ISDIR(now.st_mode) && depth < DEPTH_MAX) {
        fd = openat(upper, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        if (fd >= 0 && is_opaque(fd))
            merged_close(inside); /* it replaces the image's directory */
        if (fd >= 0)
            r = compare(c, fd, inside, path, changed, depth + 1);
    }
    return r;
}

static int compare(struct changes *c, int upper, const struct merged *image, const char *path,
                   bool listed, unsigned depth)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    int r = sw_dir_names(upper, &names);

    for (size_t i = 0; r == 0 && i < names.n; i++)
        r = compare_one(c, upper, image, path, names.v[i], &listed, depth);
    return r;
}

static int by_path(const void *a, const void *b)
{
    return strcmp(((const struct change *)a)->path, ((const struct change *)b)->path);
}

int changes_find(struct changes *out, const char *const *lower, const char *upper,
                 struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int top = open(upper, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    SW_CLEANUP(merged_free) struct merged *image = sw_calloc(1, sizeof(*image));
    size_t n = 0;
    int r = 0;

    *out = (struct changes){ 0 };
    if (top < 0 && errno == ENOENT) /* it was never started */
        return 0;
    if (top < 0)
        r = -errno;
    while (lower[n] != NULL)
        n++;
    for (; r == 0 && n > 0 && image->n < LAYERS_MAX; n--) {
        int fd = open(lower[n - 1], O_RDONLY | O_DIRECTORY | O_CLOEXEC);

        if (fd < 0)
            r = -errno;
        else
            image->fd[image->n++] = fd;
    }
    if (r == 0)
        r = compare(out, top, image, "", true, 0);
    if (r < 0) {
        changes_fini(out);
        return sw_err_errno(err, -r, "compare a container with its image");
    }
    if (out->n > 0)
        qsort(out->list, out->n, sizeof(*out->list), by_path);
    return 0;
}

void changes_fini(struct changes *c)
{
    for (size_t i = 0; i < c->n; i++)
        sw_free(c->list[i].path);
    sw_free(c->list);
    *c = (struct changes){ 0 };
}

/* ---- opaque directories ---------------------------------------------------------------------- */

static bool has_reference(int folder, const char *name)
{
    char path[NAME_MAX + 32];

    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d/%s", folder, name);
    return rootfs_has_reference(path);
}

/* Return: 0; -EXDEV if an entry refers to a lower layer; another negative errno. */
static int list_opaque(int folder, const char *path, struct sw_buf *out, unsigned depth)
{
    int fd = fcntl(folder, F_DUPFD_CLOEXEC, 3);
    DIR *list = fd >= 0 ? fdopendir(fd) : NULL;
    const struct dirent *d;
    int r = 0;

    if (list == NULL) {
        r = -errno;
        if (fd >= 0)
            (void)close(fd);
        return r;
    }
    while (r == 0 && (d = readdir(list)) != NULL) {
        SW_CLEANUP(sw_free_ptr) char *inner = NULL;
        SW_CLEANUP(sw_close_ptr) int inside = -1;

        if (strcmp(d->d_name, ".") == 0 || strcmp(d->d_name, "..") == 0)
            continue;
        if (has_reference(folder, d->d_name))
            r = -EXDEV;
        if (r < 0 || (d->d_type != DT_DIR && d->d_type != DT_UNKNOWN))
            continue;
        inside = openat(folder, d->d_name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        if (inside < 0)
            continue;
        inner = sw_asprintf("%s%s%s", path, *path != '\0' ? "/" : "", d->d_name);
        if (is_opaque(inside))
            sw_buf_add(out, inner, strlen(inner) + 1);
        if (depth < DEPTH_MAX)
            r = list_opaque(inside, inner, out, depth + 1);
    }
    (void)closedir(list);
    return r;
}

int changes_opaque(int upper, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf names = SW_BUF_INIT;
    SW_CLEANUP(sw_close_ptr) int fd = memfd_create("layer", MFD_CLOEXEC);
    int r = fd < 0 ? -errno : list_opaque(upper, "", &names, 0);

    if (r == -EXDEV)
        return sw_err_set(err, SW_E_CONFLICT,
                          "the layer would be incomplete: an earlier release made this container "
                          "or its image with the overlayfs feature metacopy or redirect_dir; use "
                          "export and import, or build the image again with --no-cache");
    if (r == 0 && sw_buf_failed(&names))
        r = -ENOMEM;
    if (r == 0 && names.len > 0)
        r = sw_write_all(fd, names.data, names.len);
    return r < 0 ? sw_err_errno(err, -r, "read a container's layer") : sw_steal_fd(&fd);
}
