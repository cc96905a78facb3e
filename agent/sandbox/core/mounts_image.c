/* SPDX-License-Identifier: Apache-2.0
 * mounts_image.c - mounts of type image: a path inside another image.
 *
 * An overlay needs a mount point, so it is mounted briefly on the bundle, as in mounts_files.c. */
#include <errno.h>
#include <fcntl.h>
#include <sys/mount.h>
#include <unistd.h>

#include "agent/sandbox/core/inroot.h"
#include "agent/sandbox/core/mounts.h"
#include "agent/sandbox/core/rootfs.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"

/* Return: a detached mount of the path mt->source below @root, or -errno. */
static int clone_part(int root, const Swarm__V1__ShimMount *mt, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int part = inroot_open(root, mt->source, O_PATH, 0);
    int fd = part < 0 ? part : mounts_clone(part, false);
    int r =
        fd < 0 ? fd : mounts_set_attr(fd, false, mt->read_only ? MOUNT_ATTR_RDONLY : 0, MS_PRIVATE);

    if (r < 0 && fd >= 0)
        (void)close(fd);
    return r < 0 ? sw_err_errno(err, -r, "open '%s' of the image for '%s'", mt->source, mt->target)
                 : fd;
}

static int open_one(const Swarm__V1__ShimSpec *spec, const Swarm__V1__ShimMount *mt,
                    const struct userns *users, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *work = sw_try_asprintf("%s-work", mt->upper);
    const struct rootfs_options o = { .lower = (const char *const *)(uintptr_t)mt->layers,
                                      .lower_len = mt->n_layers,
                                      .upper = mt->upper,
                                      .work = work,
                                      .volatile_upper = mt->read_only || !spec->sync_upper,
                                      .users = users };
    SW_CLEANUP(sw_close_ptr) int root = -1;
    int r;

    if (work == NULL)
        return sw_err_set(err, -ENOMEM, "prepare mounts");
    root = rootfs_mount(&o, spec->bundle, err);
    if (root < 0)
        return root;
    r = clone_part(root, mt, err);
    if (umount2(spec->bundle, MNT_DETACH) < 0 && r >= 0) {
        (void)close(r);
        r = sw_err_errno(err, errno, "unmount an image");
    }
    return r;
}

int mounts_open_images(const Swarm__V1__ShimSpec *spec, struct mounts *m, struct sw_err *err)
{
    for (size_t i = 0; i < spec->n_mounts; i++) {
        if (spec->mounts[i]->n_layers == 0)
            continue;
        m->source[i] = open_one(spec, spec->mounts[i], m->users, err);
        if (m->source[i] < 0)
            return m->source[i];
    }
    return 0;
}
