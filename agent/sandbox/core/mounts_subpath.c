/* SPDX-License-Identifier: Apache-2.0
 * mounts_subpath.c - mounts of one path inside a volume (VolumeOptions.Subpath).
 *
 * Other containers write to the volume, so any component of the path may be a symbolic link, or may
 * become one at any time. The path is resolved once, below the volume's root, and the resulting
 * descriptor is mounted. Source: moby internal/safepath; CVE-2017-1002101. */
#include <errno.h>
#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/sandbox/core/inroot.h"
#include "agent/sandbox/core/mounts.h"
#include "common/base/alloc.h"
#include "common/rules/service/project_files.h"

/* No task sees the root of such a volume, so a link must not give one access to it. */
static bool is_project_volume(int volume)
{
    struct stat st;

    return fstatat(volume, SW_PROJECT_RECORDS, &st, AT_SYMLINK_NOFOLLOW) == 0;
}

int mounts_resolve_subpath(int volume, const char *subpath, struct sw_err *err)
{
    const bool no_links = is_project_volume(volume);
    const int fd = no_links ? inroot_open_plain(volume, subpath, O_PATH, false)
                            : inroot_open_beneath(volume, subpath, O_PATH);

    if (fd == -ELOOP && no_links)
        return sw_err_set(err, SW_E_INVALID, "subpath '%s' of a project volume has a symbolic link",
                          subpath);
    if (fd == -EXDEV)
        return sw_err_set(err, SW_E_INVALID, "subpath '%s' escapes the volume", subpath);
    if (fd == -ENOENT)
        return sw_err_set(err, SW_E_NOT_FOUND,
                          "cannot access subpath '%s' of the volume: no such file or directory",
                          subpath);
    return fd < 0 ? sw_err_errno(err, -fd, "cannot access subpath '%s' of the volume", subpath)
                  : fd;
}

/* Before Linux 6.15 a part of a detached mount cannot be cloned, so @volume is attached briefly on
 * the bundle. The clone keeps its attributes and its ID mapping. */
static int clone_subpath(const Swarm__V1__ShimSpec *spec, const Swarm__V1__ShimMount *mt,
                         int volume, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int bundle = open(spec->bundle, O_PATH | O_DIRECTORY | O_CLOEXEC);
    SW_CLEANUP(sw_close_ptr) int part = -1;
    SW_CLEANUP(sw_close_ptr) int clone = -1;
    int r = bundle < 0 ? -errno : mounts_attach(volume, bundle);

    if (r < 0)
        return sw_err_errno(err, -r, "open the volume for '%s'", mt->target);
    part = mounts_resolve_subpath(volume, mt->subpath, err);
    if (part >= 0)
        clone = mounts_clone(part, !mt->non_recursive);
    if (umount2(spec->bundle, MNT_DETACH) < 0)
        return sw_err_errno(err, errno, "close the volume for '%s'", mt->target);
    if (part < 0)
        return part;
    return clone < 0 ? sw_err_errno(err, -clone, "mount subpath '%s'", mt->subpath)
                     : sw_steal_fd(&clone);
}

int mounts_open_subpaths(const Swarm__V1__ShimSpec *spec, struct mounts *m, struct sw_err *err)
{
    for (size_t i = 0; i < spec->n_mounts; i++) {
        const Swarm__V1__ShimMount *mt = spec->mounts[i];
        int fd;

        if (mt->subpath[0] == '\0')
            continue;
        fd = clone_subpath(spec, mt, m->source[i], err);
        if (fd < 0 && !(fd == SW_E_NOT_FOUND && mt->subpath_optional))
            return fd;
        (void)close(m->source[i]);
        m->source[i] = fd < 0 ? -1 : fd;
    }
    return 0;
}
