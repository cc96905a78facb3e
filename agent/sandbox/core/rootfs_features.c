/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/sandbox/core/rootfs_features.h"

#include <fcntl.h>
#include <ftw.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "common/base/user_ns.h"

#define PARAMETERS    "/sys/module/overlay/parameters/"
#define SCAN_XATTR    "trusted.swarm.references" /* "y" or "n": the cached result for a layer */
#define SCAN_OPEN_MAX 16

static bool parameter_is_on(const char *path)
{
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_RDONLY | O_CLOEXEC);
    char value;

    return fd >= 0 && read(fd, &value, 1) == 1 && value == 'Y';
}

bool rootfs_has_reference(const char *path)
{
    return lgetxattr(path, "trusted.overlay.metacopy", NULL, 0) >= 0 ||
           lgetxattr(path, "trusted.overlay.redirect", NULL, 0) >= 0;
}

static int scan_entry(const char *path, const struct stat *st, int type, struct FTW *position)
{
    (void)st;
    (void)type;
    (void)position;
    return rootfs_has_reference(path);
}

/* Return: 1 if the tree has a reference; 0 if it has none; < 0 if it is missing or unreadable. */
static int scan_tree(const char *path)
{
    return nftw(path, scan_entry, SCAN_OPEN_MAX, FTW_PHYS);
}

static bool layer_has_reference(const char *path)
{
    char cached;
    int r;

    if (getxattr(path, SCAN_XATTR, &cached, 1) == 1)
        return cached == 'y';
    r = scan_tree(path);
    if (r >= 0) /* A layer never changes. */
        (void)setxattr(path, SCAN_XATTR, r > 0 ? "y" : "n", 1, 0);
    return r > 0;
}

struct rootfs_features rootfs_features_needed(const struct rootfs_options *opts)
{
    const struct rootfs_features none = { 0 };
    struct rootfs_features defaults = { .metacopy = parameter_is_on(PARAMETERS "metacopy") };

    /* metacopy implies redirect_dir. */
    defaults.redirect_dir = defaults.metacopy || parameter_is_on(PARAMETERS "redirect_dir");
    if (!defaults.redirect_dir || sw_in_user_ns())
        return none;
    for (size_t i = 0; i < opts->lower_len; i++)
        if (layer_has_reference(opts->lower[i]))
            return defaults;
    return scan_tree(opts->upper) > 0 ? defaults : none;
}
