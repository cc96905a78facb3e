/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/backup/bind_root.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/openat2.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/rules/service/container_path.h"
#include "proto/data_mount.h"

struct bind_root *bind_root_new(const char *path, const char *state_dir)
{
    struct bind_root *r = sw_calloc(1, sizeof(*r));

    r->path = sw_strdup(path);
    r->state_dir = sw_strdup(state_dir);
    return r;
}

void bind_root_free(struct bind_root *r)
{
    if (r == NULL)
        return;
    for (size_t i = 0; i < r->n_users; i++)
        sw_free(r->users[i].target);
    sw_free(r->users);
    sw_free(r->state_dir);
    sw_free(r->path);
    sw_free(r);
}

void bind_root_add_user(struct bind_root *r, int pid, const char *target)
{
    sw_array_grow(r->users, r->n_users, 1);
    r->users[r->n_users++] = (struct bind_user){ pid, sw_strdup(target) };
}

static bool stat_resolved(int dir, const char *path, uint64_t resolve, struct stat *st)
{
    struct open_how how = { .flags = O_PATH | O_CLOEXEC, .resolve = resolve };
    SW_CLEANUP(sw_close_ptr) int fd = (int)syscall(SYS_openat2, dir, path, &how, sizeof(how));

    return fd >= 0 && fstat(fd, st) == 0;
}

static bool has_mounted(const struct bind_user *u, const char *real)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/proc/%d/root", u->pid);
    SW_CLEANUP(sw_close_ptr) int root = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    struct stat inside, outside;

    return root >= 0 &&
           stat_resolved(root, u->target, RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS, &inside) &&
           stat_resolved(AT_FDCWD, real, RESOLVE_NO_SYMLINKS, &outside) &&
           inside.st_dev == outside.st_dev && inside.st_ino == outside.st_ino;
}

/* Return: why a link to @real is not followed; NULL if it is. */
static const char *objection_to(const struct bind_root *r, const char *real, const char *state_dir)
{
    if (sw_container_path_contains(real, state_dir) || sw_container_path_contains(state_dir, real))
        return "overlaps the state directory of swarmd";
    if (data_mount_is_system_path(real))
        return "is a path of the system";
    for (size_t i = 0; i < r->n_users; i++) {
        if (has_mounted(&r->users[i], real))
            return NULL;
    }
    return r->n_users > 0 ? "was not found mounted in any running container" : NULL;
}

int bind_root_resolve(const struct bind_root *r, char **out, struct sw_err *err)
{
    char real[PATH_MAX], state_dir[PATH_MAX];
    const char *objection = NULL;

    if (realpath(r->path, real) == NULL)
        return sw_err_errno(err, errno, "bind mount %s", r->path);
    if (realpath(r->state_dir, state_dir) == NULL)
        return sw_err_errno(err, errno, "resolve %s", r->state_dir);
    if (!sw_container_path_equal(real, r->path))
        objection = objection_to(r, real, state_dir);
    else if (sw_container_path_contains(real, state_dir))
        return sw_err_set(err, SW_E_PRECONDITION,
                          "bind mount %s contains the state directory of swarmd", r->path);
    if (objection != NULL)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "bind mount %.80s has a symbolic link to %.80s, which %s", r->path, real,
                          objection);
    *out = sw_strdup(real);
    return 0;
}
