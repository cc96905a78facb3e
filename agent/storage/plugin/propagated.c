/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/plugin/propagated.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <mntent.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statfs.h>

#include "common/base/alloc.h"
#include "common/io/file.h"

static bool is_mount_point(const char *dir)
{
    struct statx st;

    return statx(AT_FDCWD, dir, AT_STATX_DONT_SYNC, 0, &st) == 0 &&
           (st.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

static void list_fuse_mounts(const char *dir, struct sw_strs *out)
{
    char real[PATH_MAX];
    char line[2 * PATH_MAX];
    FILE *table = realpath(dir, real) != NULL ? setmntent("/proc/self/mounts", "re") : NULL;
    struct mntent m;

    if (table == NULL)
        return;
    for (const size_t n = strlen(real); getmntent_r(table, &m, line, sizeof(line)) != NULL;)
        if (strncmp(m.mnt_type, "fuse", 4) == 0 && strncmp(m.mnt_dir, real, n) == 0 &&
            (m.mnt_dir[n] == '/' || m.mnt_dir[n] == '\0'))
            sw_strs_add(out, m.mnt_dir);
    (void)endmntent(table);
}

/* The plugin could not mount these volumes again. Mounts of block devices or NFS still work, and
 * the plugin expects to find them. */
static void detach_dead_fuse_mounts(const char *dir)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs paths = { 0 };
    struct statfs fs;

    list_fuse_mounts(dir, &paths);
    for (size_t i = paths.n; i-- > 0;)
        if (statfs(paths.v[i], &fs) < 0 && (errno == ENOTCONN || errno == ECONNABORTED))
            (void)umount2(paths.v[i], MNT_DETACH | UMOUNT_NOFOLLOW);
}

int propagated_mount(const char *dir, struct sw_err *err)
{
    detach_dead_fuse_mounts(dir);
    if (sw_dir_make(dir, 0755, err) < 0)
        return err->code;
    /* If it stayed in the peer group of its parent, every volume would be mounted twice. */
    if (!is_mount_point(dir) &&
        (mount(dir, dir, NULL, MS_BIND, NULL) < 0 || mount(NULL, dir, NULL, MS_PRIVATE, NULL) < 0))
        return sw_err_errno(err, errno, "mount '%s'", dir);
    if (mount(NULL, dir, NULL, MS_SHARED, NULL) < 0)
        return sw_err_errno(err, errno, "share '%s'", dir);
    return 0;
}

int propagated_unmount(const char *dir, struct sw_err *err)
{
    while (umount2(dir, MNT_DETACH | UMOUNT_NOFOLLOW) == 0)
        continue; /* the plugin may have mounted something on the directory itself */
    return errno == EINVAL || errno == ENOENT ? 0 : sw_err_errno(err, errno, "unmount '%s'", dir);
}
