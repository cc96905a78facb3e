/* SPDX-License-Identifier: Apache-2.0
 * mounts_fs.c - mounts volumes that specify a file system type and device: nfs, cifs, ext4, tmpfs.
 *
 * The options are those of mount(8). They are passed to the file system unchanged, except for mount
 * attributes such as "nosuid" and options that only mount(8) or fstab(5) interpret.
 *
 * Source: moby volume/local. */
#include <errno.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "agent/sandbox/core/mounts.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/base/user_ns.h"

#define OPTIONS_MAX 32

static const struct {
    const char *name;
    unsigned attr; /* 0: the option is ignored */
} generic_options[] = {
    { "nosuid", MOUNT_ATTR_NOSUID },
    { "nodev", MOUNT_ATTR_NODEV },
    { "noexec", MOUNT_ATTR_NOEXEC },
    { "noatime", MOUNT_ATTR_NOATIME },
    { "nodiratime", MOUNT_ATTR_NODIRATIME },
    { "strictatime", MOUNT_ATTR_STRICTATIME },
    { "relatime", 0 },
    { "defaults", 0 },
    { "auto", 0 },
    { "noauto", 0 },
    { "nofail", 0 },
    { "_netdev", 0 },
    { "exec", 0 },
    { "suid", 0 },
    { "dev", 0 },
};

static bool is_generic_option(const char *name, unsigned *attrs)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(generic_options); i++) {
        if (strcmp(generic_options[i].name, name) == 0) {
            *attrs |= generic_options[i].attr;
            return true;
        }
    }
    return false;
}

/* Report a failed mount with its options. The message appears in logs and in the visualizer, so the
 * values of pass= and password= (cifs) and secret= (ceph) are masked. */
static int mount_error(const struct mounts_opt *opts, int errnum, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    for (const struct mounts_opt *o = opts; o->key != NULL; o++) {
        const bool secret = strncmp(o->key, "pass", 4) == 0 || strcmp(o->key, "secret") == 0;

        sw_buf_printf(&text, "%s%s", o > opts ? "," : "", o->key);
        if (o->value != NULL)
            sw_buf_printf(&text, "=%s", secret ? "********" : o->value);
    }
    (void)sw_err_errno(err, errnum, "%s", sw_buf_str(&text));
    return sw_user_ns_explain(SW_USER_NS_MOUNT, err);
}

int mounts_new_volume(const char *type, const char *device, const char *options, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *copy = sw_try_strdup(options);
    struct mounts_opt opts[OPTIONS_MAX + 2] = { { "source", device } };
    unsigned attrs = 0;
    char *rest = copy;
    size_t n = 1;
    char *one;
    int fd;

    while ((one = strsep(&rest, ",")) != NULL) {
        char *value = strchr(one, '=');

        if (value != NULL)
            *value++ = '\0';
        if (one[0] == '\0' || is_generic_option(one, &attrs))
            continue;
        if (n > OPTIONS_MAX)
            return sw_err_set(err, SW_E_INVALID, "more than %d options", OPTIONS_MAX);
        opts[n++] = (struct mounts_opt){ one, value };
    }
    fd = copy != NULL ? mounts_new_fs(type, opts, attrs) : -ENOMEM;
    if (fd == -ENODEV)
        return sw_err_set(err, SW_E_INVALID, "the kernel of this node has no file system \"%s\"",
                          type);
    return fd < 0 ? mount_error(opts + 1, -fd, err) : fd;
}

static int open_one(const Swarm__V1__ShimSpec *spec, const Swarm__V1__ShimMount *mt,
                    struct sw_err *err)
{
    int fd = mounts_new_volume(mt->fs_type, mt->source, mt->options, err);

    if (fd >= 0 && mt->share_lock[0] != '\0') {
        SW_CLEANUP(sw_close_ptr) int fresh = fd;

        fd = mounts_share(mt->share_lock, spec->bundle, fresh, err);
    }
    if (fd >= 0 && mt->read_only && !mt->copy_up)
        (void)mounts_set_attr(fd, false, MOUNT_ATTR_RDONLY, 0);
    return fd;
}

int mounts_open_fs(const Swarm__V1__ShimSpec *spec, int **out, struct sw_err *err)
{
    int *fds = sw_try_calloc(spec->n_mounts + 1, sizeof(*fds));

    if (fds == NULL)
        return sw_err_set(err, -ENOMEM, "prepare mounts");
    for (size_t i = 0; i < spec->n_mounts; i++)
        fds[i] = -1;
    *out = fds;
    for (size_t i = 0; i < spec->n_mounts; i++) {
        const Swarm__V1__ShimMount *mt = spec->mounts[i];

        if (mt->fs_type[0] == '\0')
            continue;
        fds[i] = open_one(spec, mt, err);
        if (fds[i] < 0)
            return sw_err_wrap(err, "mount %s volume '%s' for '%s'", mt->fs_type, mt->source,
                               mt->target);
    }
    return 0;
}

void mounts_close_fs(const Swarm__V1__ShimSpec *spec, int *fds)
{
    for (size_t i = 0; fds != NULL && i < spec->n_mounts; i++) {
        if (fds[i] >= 0)
            (void)close(fds[i]);
    }
    sw_free(fds);
}
