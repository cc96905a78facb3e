/* SPDX-License-Identifier: Apache-2.0
 * mounts_files.c - mounts secrets and configs from the detached file system that swarmd passed in.
 *
 * A single file can be bind-mounted only from a mount in the caller's own namespace. The file
 * system is therefore attached briefly on top of the bundle, where the root is mounted afterwards.
 * The bind mounts keep it alive. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/sandbox/core/mounts.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"

/* An in-memory file whose target is not an absolute path is an environment variable. */
static bool is_file(const Swarm__V1__ShimMount *mt)
{
    return mt->file[0] != '\0' && mt->target[0] == '/';
}

/* swarmd set the owner as the container should see it. Translate it to the node's IDs, because not
 * every kernel supports idmapped mounts of tmpfs. */
static int shift_owner(const struct userns_map *ids, const Swarm__V1__ShimMount *mt,
                       struct sw_err *err)
{
    struct stat st;

    if (ids->count == 0)
        return 0;
    if (fstatat(MOUNTS_FILES_FD, mt->file, &st, 0) < 0 ||
        fchownat(MOUNTS_FILES_FD, mt->file, userns_uid(ids, st.st_uid), userns_gid(ids, st.st_gid),
                 0) < 0)
        return sw_err_errno(err, errno, "set the owner of '%s'", mt->target);
    if (SW_MAX(st.st_uid, st.st_gid) >= ids->count)
        return sw_err_set(err, SW_E_INVALID, "owner %u:%u of '%s': the user namespace has %u ids",
                          st.st_uid, st.st_gid, mt->target, ids->count);
    return 0;
}

static int clone_all(const Swarm__V1__ShimSpec *spec, struct mounts *m, struct sw_err *err)
{
    for (size_t i = 0; i < spec->n_mounts; i++) {
        const Swarm__V1__ShimMount *mt = spec->mounts[i];

        if (!is_file(mt))
            continue;
        if (shift_owner(&m->users->map, mt, err) < 0)
            return err->code;
        m->source[i] = open_tree(MOUNTS_FILES_FD, mt->file, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
        if (m->source[i] < 0 ||
            mounts_set_attr(m->source[i], false, MOUNT_ATTR_RDONLY, MS_PRIVATE) < 0)
            return sw_err_errno(err, errno, "open the file for '%s'", mt->target);
    }
    return 0;
}

int mounts_open_files(const Swarm__V1__ShimSpec *spec, struct mounts *m, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int at = -1;
    size_t files = 0;
    int r;

    for (size_t i = 0; i < spec->n_mounts; i++)
        files += is_file(spec->mounts[i]);
    if (files == 0)
        return 0;
    at = open(spec->bundle, O_PATH | O_DIRECTORY | O_CLOEXEC);
    r = at < 0 ? -errno : mounts_attach(MOUNTS_FILES_FD, at);
    if (r < 0)
        return sw_err_errno(err, -r, "mount files in memory");
    r = clone_all(spec, m, err);
    if (umount2(spec->bundle, MNT_DETACH) < 0 && r == 0)
        r = sw_err_errno(err, errno, "unmount files in memory");
    return r;
}

/* Return: "@name=<contents of @file>", which is never freed; NULL with errno set. */
static char *read_variable(const char *name, const char *file)
{
    SW_CLEANUP(sw_close_ptr) int fd = openat(MOUNTS_FILES_FD, file, O_RDONLY | O_CLOEXEC);
    size_t n = strlen(name) + 1;
    struct stat st;
    char *out;

    if (fd < 0 || fstat(fd, &st) < 0)
        return NULL;
    out = sw_try_calloc(n + (size_t)st.st_size + 1, 1);
    if (out == NULL)
        return NULL;
    memcpy(out, name, n - 1);
    out[n - 1] = '=';
    return read(fd, out + n, (size_t)st.st_size) == st.st_size ? out : NULL;
}

int mounts_add_variables(Swarm__V1__ShimSpec *spec, struct sw_err *err)
{
    char **env = sw_try_calloc(spec->n_env + spec->n_mounts + 1, sizeof(*env));

    if (env == NULL)
        return sw_err_set(err, -ENOMEM, "prepare environment");
    for (size_t i = 0; i < spec->n_env; i++)
        env[i] = spec->env[i];
    spec->env = env;
    for (size_t i = 0; i < spec->n_mounts; i++) {
        const Swarm__V1__ShimMount *mt = spec->mounts[i];

        if (mt->file[0] == '\0' || is_file(mt))
            continue;
        env[spec->n_env] = read_variable(mt->target, mt->file);
        if (env[spec->n_env++] == NULL)
            return sw_err_errno(err, errno, "read the variable %s", mt->target);
    }
    return 0;
}
