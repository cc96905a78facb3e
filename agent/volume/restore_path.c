/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volume/restore_path.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h> /* renameat2(2) */
#include <string.h>
#include <sys/stat.h>

#include "common/base/alloc.h"
#include "common/base/fd.h"

/* A directory, and the part of a path that is below it. */
struct position {
    int dir;
    const char *rest;
};

static void position_fini(struct position *p)
{
    sw_close_ptr(&p->dir);
}

static char *next_name(const struct position *p)
{
    return sw_strndup(p->rest, strcspn(p->rest, "/"));
}

/* Descends from @root along @path, until the rest of it is @stop, its last name or absent.
 * Return: 0 if the next name is absent; RESTORE_PATH_EXISTS; -EINVAL; -ENOTDIR; -errno. */
static int descend(struct position *p, const char *root, const char *path, const char *stop)
{
    *p = (struct position){ open(root, O_PATH | O_DIRECTORY | O_CLOEXEC), path };
    while (p->dir >= 0) {
        SW_CLEANUP(sw_free_ptr) char *name = next_name(p);
        SW_CLEANUP(sw_close_ptr) int next = -1;
        struct stat st;

        if (*name == '\0' || strcmp(name, ".") == 0 || strcmp(name, "..") == 0)
            return -EINVAL;
        next = openat(p->dir, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
        if (next < 0 || fstat(next, &st) < 0)
            return errno == ENOENT ? 0 : -errno;
        if (p->rest == stop || p->rest[strlen(name)] == '\0')
            return RESTORE_PATH_EXISTS;
        if (!S_ISDIR(st.st_mode))
            return -ENOTDIR;
        sw_close_ptr(&p->dir);
        *p = (struct position){ sw_steal_fd(&next), p->rest + strlen(name) + 1 };
    }
    return -errno;
}

static int find_source(struct position *p, const char *from, const char *path, const char *stop,
                       struct sw_err *err)
{
    const int r = descend(p, from, path, stop);

    if (r == 0 || r == -ENOTDIR)
        return sw_err_set(err, SW_E_NOT_FOUND,
                          "the backup of the volume has no %.300s: see \"swarm snapshot files\"",
                          path);
    if (r == -EINVAL)
        return sw_err_set(err, SW_E_INVALID, "invalid path \"%.300s\"", path);
    return r < 0 ? sw_err_errno(err, -r, "open the restored %.300s", path) : 0;
}

static int find_target(struct position *p, const char *to, const char *path, struct sw_err *err)
{
    const int r = descend(p, to, path, NULL);
    const int len = (int)((size_t)(p->rest - path) + strcspn(p->rest, "/"));

    if (r == -ENOTDIR)
        return sw_err_set(
            err, SW_E_CONFLICT,
            "%.*s in the volume is a symbolic link or a file, not a directory: restore "
            "that path, or use --name",
            len, path);
    return r < 0 ? sw_err_errno(err, -r, "open %.*s in the volume", len, path) : r;
}

int restore_path_check(const char *from, const char *to, const char *path, struct sw_err *err)
{
    SW_CLEANUP(position_fini) struct position source = { .dir = -1 };
    SW_CLEANUP(position_fini) struct position target = { .dir = -1 };

    if (find_source(&source, from, path, NULL, err) < 0)
        return err->code;
    return to != NULL ? find_target(&target, to, path, err) : 0;
}

int restore_path_move(const char *from, const char *to, const char *path, struct sw_err *err)
{
    SW_CLEANUP(position_fini) struct position source = { .dir = -1 };
    SW_CLEANUP(position_fini) struct position target = { .dir = -1 };
    SW_CLEANUP(sw_free_ptr) char *name = NULL;
    const int r = restore_path_check(from, NULL, path, err) < 0
                      ? err->code
                      : find_target(&target, to, path, err);

    if (r < 0 || find_source(&source, from, path, target.rest, err) < 0)
        return err->code;
    name = next_name(&target);
    if (renameat2(source.dir, name, target.dir, name,
                  r == RESTORE_PATH_EXISTS ? RENAME_EXCHANGE : RENAME_NOREPLACE) < 0)
        return sw_err_errno(err, errno, "put %.300s into the volume", path);
    return r;
}
