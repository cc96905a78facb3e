/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/sandbox/core/rootfs.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/sandbox/core/mounts.h"
#include "agent/sandbox/core/rootfs_features.h"
#include "common/base/alloc.h"
#include "common/base/user_ns.h"

#define ROOTFS_OPTIONS_MAX 4096 /* mount(2): one page */

struct rootfs_dirs {
    int fd[ROOTFS_LAYERS_MAX + 2]; /* layers from the top, upper, work */
    size_t len;
};

static void dirs_close(struct rootfs_dirs *d)
{
    while (d->len > 0)
        (void)close(d->fd[--d->len]);
}

static int dirs_add(struct rootfs_dirs *d, const char *path, struct sw_err *err)
{
    int fd = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0)
        return sw_err_errno(err, errno, "open layer '%s'", path);
    d->fd[d->len++] = fd;
    return 0;
}

/* The root of the merged tree is upper's: it takes after the topmost layer's. */
static int make_upper(const char *path, int top, struct sw_err *err)
{
    struct stat want;
    struct stat got;

    if (mkdir(path, 0755) < 0) {
        if (errno == EEXIST)
            return 0;
        return sw_err_errno(err, errno, "make '%s'", path);
    }
    if (fstat(top, &want) < 0 || stat(path, &got) < 0)
        return sw_err_errno(err, errno, "make '%s'", path);
    /* mostly all is as it should be, and a change costs more than a look */
    if ((want.st_uid != got.st_uid || want.st_gid != got.st_gid) &&
        chown(path, want.st_uid, want.st_gid) < 0)
        return sw_err_errno(err, errno, "make '%s'", path);
    if ((want.st_mode & 07777) != (got.st_mode & 07777) && chmod(path, want.st_mode & 07777) < 0)
        return sw_err_errno(err, errno, "make '%s'", path);
    return 0;
}

/* overlayfs refuses a work directory that a volatile mount has used, because the upper directory
 * may be incomplete after a power failure. Containers that are volatile now are removed in that
 * case. Earlier releases mounted every root volatile, and their containers must still start. */
static void forget_volatile(int work)
{
    (void)unlinkat(work, "work/incompat/volatile/dirty", 0);
    (void)unlinkat(work, "work/incompat/volatile", AT_REMOVEDIR);
    (void)unlinkat(work, "work/incompat", AT_REMOVEDIR);
}

static int open_dirs(struct rootfs_dirs *d, const struct rootfs_options *o, struct sw_err *err)
{
    int r = 0;

    if (o->lower_len == 0 || o->lower_len > ROOTFS_LAYERS_MAX)
        return sw_err_set(err, SW_E_INVALID, "an image needs 1 to %d layers, this one has %zu",
                          ROOTFS_LAYERS_MAX, o->lower_len);
    for (size_t i = o->lower_len; i > 0 && r == 0; i--)
        r = dirs_add(d, o->lower[i - 1], err);
    if (r == 0)
        r = make_upper(o->upper, d->fd[0], err);
    if (r == 0 && mkdir(o->work, 0700) < 0 && errno != EEXIST)
        r = sw_err_errno(err, errno, "make '%s'", o->work);
    if (r == 0)
        r = dirs_add(d, o->upper, err);
    if (r == 0)
        r = dirs_add(d, o->work, err);
    if (r == 0)
        forget_volatile(d->fd[d->len - 1]);
    return r;
}

/* Replace *@dir with an idmapped mount of it. Before Linux 6.15, overlayfs accepts only attached
 * mounts as layers, so all of them are stacked on the otherwise unused directory @pile. */
static int map_dir(int *dir, int pile, const struct rootfs_options *o, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int tree = mounts_clone(*dir, false);
    int r;

    if (tree >= 0 && userns_map_mount(o->users, tree, o->upper, err) < 0)
        return err->code;
    r = tree < 0 ? tree : mounts_attach(tree, pile);
    if (r < 0)
        return sw_err_errno(err, -r, "mount a layer");
    (void)close(*dir);
    *dir = sw_steal_fd(&tree);
    return 0;
}

static int dirs_add_below(struct rootfs_dirs *d, int parent, const char *path, struct sw_err *err)
{
    int fd = openat(parent, basename(path), O_PATH | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0)
        return sw_err_errno(err, errno, "open layer '%s'", path);
    d->fd[d->len++] = fd;
    return 0;
}

/* An overlay cannot be idmapped, but its layers can. The upper and work directories must be on the
 * same mount, so their common parent is mapped. */
static int map_dirs(struct rootfs_dirs *d, const struct rootfs_options *o, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int work = d->fd[--d->len];
    SW_CLEANUP(sw_close_ptr) int upper = d->fd[--d->len];
    SW_CLEANUP(sw_close_ptr) int parent = openat(upper, "..", O_PATH | O_DIRECTORY | O_CLOEXEC);
    int r;

    /* The work directory was created outside the mapped mount, so its owner has no mapping. */
    if (parent < 0 || fchownat(work, "", 0, 0, AT_EMPTY_PATH) < 0)
        return sw_err_errno(err, errno, "prepare '%s'", o->work);
    r = map_dir(&parent, work, o, err);
    for (size_t i = 0; i < d->len && r == 0; i++)
        r = map_dir(&d->fd[i], work, o, err);
    if (r == 0)
        r = dirs_add_below(d, parent, o->upper, err);
    return r == 0 ? dirs_add_below(d, parent, o->work, err) : r;
}

/* Every kernel that knows "volatile" (Linux 5.10) also knows the other options. Return: 0;
 * -errno. */
static int mount_overlay(const struct rootfs_dirs *d, bool volatile_upper, bool metacopy,
                         const char *redirect_dir, const char *target)
{
    char opts[ROOTFS_OPTIONS_MAX];
    size_t len = (size_t)snprintf(opts, sizeof(opts), "lowerdir=");
    size_t layers = d->len - 2;

    for (size_t i = 0; i < layers; i++) /* 130 descriptors of 20 bytes at most: fits */
        len += (size_t)snprintf(opts + len, sizeof(opts) - len, "%s/proc/self/fd/%d",
                                i > 0 ? ":" : "", d->fd[i]);
    (void)snprintf(opts + len, sizeof(opts) - len,
                   ",upperdir=/proc/self/fd/%d,workdir=/proc/self/fd/%d,index=off,metacopy=%s,"
                   "redirect_dir=%s%s%s",
                   d->fd[layers], d->fd[layers + 1], metacopy ? "on" : "off", redirect_dir,
                   volatile_upper ? ",volatile" : "", sw_in_user_ns() ? ",userxattr" : "");
    return mount("overlay", target, "overlay", 0, opts) < 0 ? -errno : 0;
}

static int mount_dirs(const struct rootfs_dirs *d, bool volatile_upper, struct rootfs_features f,
                      const char *target, struct sw_err *err)
{
    /* On most kernels "off" still follows existing redirects, which conflicts with "userxattr". */
    const char *off = sw_in_user_ns() ? "nofollow" : "off";
    int r = mount_overlay(d, volatile_upper, f.metacopy, f.redirect_dir ? "on" : off, target);

    /* Recent kernels also refuse to follow them for a caller that cannot read trusted attributes. */
    if (r == -EPERM && !f.redirect_dir)
        r = mount_overlay(d, volatile_upper, false, "nofollow", target);
    return r < 0 ? sw_err_errno(err, -r, "mount overlay of %zu layers", d->len - 2) : 0;
}

int rootfs_mount(const struct rootfs_options *opts, const char *target, struct sw_err *err)
{
    struct rootfs_dirs d = { .len = 0 };
    const struct rootfs_features features = rootfs_features_needed(opts);
    bool mapped = opts->users != NULL && opts->users->fd >= 0;
    int fd;
    int r;

    r = open_dirs(&d, opts, err);
    if (r == 0 && mapped)
        r = map_dirs(&d, opts, err);
    if (r == 0)
        r = mount_dirs(&d, opts->volatile_upper, features, target, err);
    dirs_close(&d);
    if (r == -EINVAL && mapped)
        return sw_err_wrap(err, "user namespaces need Linux 5.19 or later");
    if (r < 0)
        return r;
    fd = open(target, O_PATH | O_DIRECTORY | O_CLOEXEC);
    return fd >= 0 ? fd : sw_err_errno(err, errno, "open '%s'", target);
}
