/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/replication/drbd/device.h"

#include <errno.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "agent/net/replication/links.h"
#include "agent/storage/replication/decision/pace.h"
#include "agent/storage/replication/drbd/image.h"
#include "agent/storage/replication/drbd/program.h"
#include "agent/storage/replication/drbd/status.h"
#include "common/base/alloc.h"
#include "common/base/id.h"
#include "common/base/ip.h"
#include "common/base/user_ns.h"
#include "common/io/file.h"
#include "common/rules/node/software.h"

#define COMMAND_S 120

struct word {
    char s[96];
};

static struct word minor_of(const struct drbd_device *d)
{
    struct word w;

    (void)snprintf(w.s, sizeof(w.s), "%u", d->minor);
    return w;
}

static struct word address_of(const struct drbd_device *d, uint32_t base)
{
    struct word w;

    (void)snprintf(w.s, sizeof(w.s), "ipv4:%s:%u", sw_ip4_text(base + d->port).s,
                   NET_REPLICATION_PORT);
    return w;
}

static struct word secret_option(const char *secret)
{
    struct word w;

    (void)snprintf(w.s, sizeof(w.s), "--shared-secret=%.63s", secret); /* DRBD's limit */
    return w;
}

static int run(const struct drbd_device *d, const char *const *args, struct sw_err *err)
{
    return program_run(args, d->lock, COMMAND_S, 0, err);
}

int drbd_setup(const struct drbd_device *d, const char *command, const char *option,
               struct sw_err *err)
{
    const struct word minor = minor_of(d);

    return run(d, PROGRAM_ARGS("drbdsetup", command, minor.s, option), err);
}

/* ---- requirements ---- */

static int check_module(struct sw_err *err)
{
    static const char version[] = "version: 8.4.";
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    if (access("/proc/drbd", F_OK) < 0 &&
        program_run(PROGRAM_ARGS("modprobe", "drbd"), -1, COMMAND_S, 0, err) < 0)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "the kernel module drbd cannot be loaded; run \"" SW_INSTALL_COMMAND
                          "\", which also says whether a reboot is needed");
    if (drbd_status_read(&text, err) < 0 ||
        strncmp(sw_buf_str(&text), version, strlen(version)) != 0)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "the kernel module drbd is not of version 8.4, which Linux includes");
    return 0;
}

/* Earlier kernels ignore the images' flag for synchronous writes when a loop device uses direct I/O. */
static int check_kernel(struct sw_err *err)
{
    struct utsname system;

    if (uname(&system) < 0 || strverscmp(system.release, "6.1") < 0)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "install Linux 6.1 or later; on Ubuntu 22.04, linux-generic-hwe-22.04");
    return check_module(err);
}

int drbd_check_support(const char *dir, struct sw_err *err)
{
    struct utsname system;
    struct statfs fs;

    if (uname(&system) == 0 && sw_kernel_is_rhel(system.release) && check_kernel(err) < 0)
        return sw_err_set(err, SW_E_UNSUPPORTED, SW_RHEL_LACKS_DRBD);
    if (!program_exists("drbdsetup") || !program_exists("drbdmeta") || !program_exists("mke2fs"))
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "install the packages drbd-utils and e2fsprogs, for example with "
                          "\"" SW_INSTALL_COMMAND "\"");
    /* Only the initial network namespace has this setting. */
    if (sw_in_user_ns() || access("/proc/sys/net/core/netdev_budget", F_OK) < 0)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "DRBD does not work in a container or a network namespace");
    /* A copy-on-write file system cannot reserve the space for overwrites. */
    if (statfs(dir, &fs) < 0 || (fs.f_type != EXT4_SUPER_MAGIC && fs.f_type != XFS_SUPER_MAGIC))
        return sw_err_set(err, SW_E_UNSUPPORTED, "mount an ext4 or XFS file system at %s", dir);
    return check_kernel(err);
}

/* ---- the disk ---- */

static int change_metadata(const struct drbd_device *d, const struct drbd_loop *meta,
                           const char *command, struct sw_err *err)
{
    const struct word minor = minor_of(d);

    return run(
        d,
        PROGRAM_ARGS("drbdmeta", "--force", minor.s, "v08", meta->path, "flex-external", command),
        err);
}

static int remove_image(const struct drbd_device *d, const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", d->dir, name);

    return sw_file_remove(path, err);
}

int drbd_create(const struct drbd_device *d, uint64_t bytes, bool keep_image, struct sw_err *err)
{
    SW_CLEANUP(drbd_loop_close) struct drbd_loop meta = { .fd = -1 };

    if (remove_image(d, DRBD_META_IMAGE, err) < 0 ||
        (!keep_image && remove_image(d, DRBD_DATA_IMAGE, err) < 0) ||
        drbd_images_reserve(d->dir, bytes, true, err) < 0 ||
        drbd_loop_open(&meta, d->dir, DRBD_META_IMAGE, err) < 0 ||
        change_metadata(d, &meta, "create-md", err) < 0)
        return err->code;
    return fsync(meta.fd) < 0 ? sw_err_errno(err, errno, "sync DRBD's metadata") : 0;
}

/* The dirty pages of a suspended device cannot be written. If they reached the machine's limit, they
 * would also block the Raft commit that resumes the device. */
static int limit_dirty_pages(const struct drbd_device *d, struct sw_err *err)
{
    char path[64];

    (void)snprintf(path, sizeof(path), "/sys/block/drbd%u/bdi/max_ratio", d->minor);
    return drbd_sysfs_write(path, "10", err);
}

/* DRBD requests blocks every 100 ms, and fewer once 200 ms of the rate are still outstanding. That bounds the
 * queue when the path becomes slower, until the rate is set again. */
struct rate_options {
    struct word first, limit, outstanding;
};

static struct rate_options rate_options(uint32_t kib)
{
    struct rate_options o;

    (void)snprintf(o.first.s, sizeof(o.first.s), "--resync-rate=%u", kib);
    (void)snprintf(o.limit.s, sizeof(o.limit.s), "--c-max-rate=%u", kib);
    (void)snprintf(o.outstanding.s, sizeof(o.outstanding.s), "--c-fill-target=%u",
                   kib * 2 / 5); /* in sectors */
    return o;
}

int drbd_set_rate(const struct drbd_device *d, uint32_t kib, struct sw_err *err)
{
    const struct rate_options rate = rate_options(kib);
    const struct word minor = minor_of(d);

    return program_run(PROGRAM_ARGS("drbdsetup", "disk-options", minor.s, "--c-plan-ahead=1",
                                    rate.first.s, rate.limit.s, rate.outstanding.s),
                       -1, COMMAND_S, 0, err);
}

int drbd_up(const struct drbd_device *d, struct sw_err *err)
{
    SW_CLEANUP(drbd_loop_close) struct drbd_loop data = { .fd = -1 };
    SW_CLEANUP(drbd_loop_close) struct drbd_loop meta = { .fd = -1 };
    const struct rate_options rate = rate_options(PACE_FIRST_KIB);
    const struct word minor = minor_of(d);

    /* A primary that loses its peer suspends I/O and calls this helper. The exit status 0 means that
     * fencing has failed, so it stays suspended until swarmd resumes it. */
    if (drbd_sysfs_write("/sys/module/drbd/parameters/usermode_helper", "/bin/true", err) < 0 ||
        drbd_loop_open(&data, d->dir, DRBD_DATA_IMAGE, err) < 0 ||
        drbd_loop_open(&meta, d->dir, DRBD_META_IMAGE, err) < 0 ||
        change_metadata(d, &meta, "apply-al", err) < 0 ||
        run(d, PROGRAM_ARGS("drbdsetup", "new-resource", d->resource), err) < 0 ||
        run(d, PROGRAM_ARGS("drbdsetup", "new-minor", d->resource, minor.s, "0"), err) < 0 ||
        limit_dirty_pages(d, err) < 0)
        return err->code;
    return run(d,
               PROGRAM_ARGS("drbdsetup", "attach", minor.s, data.path, meta.path, "flexible",
                            "--fencing=resource-and-stonith", "--on-io-error=detach",
                            "--c-plan-ahead=1", "--c-min-rate=0", rate.first.s, rate.limit.s,
                            rate.outstanding.s),
               err);
}

int drbd_down(const struct drbd_device *d, struct sw_err *err)
{
    return run(d, PROGRAM_ARGS("drbdsetup", "down", d->resource), err);
}

/* The new part of both images contains zeros, so it needs no resynchronization. DRBD accepts
 * --assume-clean only while it is connected. */
int drbd_resize(const struct drbd_device *d, bool alone, struct sw_err *err)
{
    const struct word minor = minor_of(d);
    const char *option = alone ? "--assume-peer-has-space" : "--assume-clean";

    return program_run(PROGRAM_ARGS("drbdsetup", "resize", minor.s, option), -1, COMMAND_S, 0, err);
}

/* ---- the connection ---- */

/* A dead peer is noticed after 3 s of silence and a ping of 2 s. The timeouts are in tenths of a second.
 * DRBD also drops a peer that has not confirmed a write within --ko-count times --timeout. That includes
 * the time in the send buffer, which TCP would grow to 4 MiB. The limit is 42 s, as by default, so a
 * standby stays connected down to about 50 KB/s.
 * A resynchronization requests at most half of --max-buffers pages every 100 ms, here 320 MiB/s. */
int drbd_connect(const struct drbd_device *d, const char *secret, bool discard, bool checksums,
                 struct sw_err *err)
{
    const struct word local = address_of(d, NET_REPLICATION_LOCAL);
    const struct word remote = address_of(d, NET_REPLICATION_REMOTE);
    const struct word option = secret_option(secret);
    const char *optional[2] = { NULL, NULL };

    if (discard)
        optional[0] = "--discard-my-data";
    if (checksums)
        optional[discard] = "--csums-alg=sha256";
    return run(d,
               PROGRAM_ARGS("drbdsetup", "connect", d->resource, local.s, remote.s, "--protocol=C",
                            "--timeout=25", "--ping-int=3", "--ping-timeout=20", "--connect-int=3",
                            "--ko-count=17", "--sndbuf-size=1M", "--max-buffers=16384",
                            "--cram-hmac-alg=sha256", option.s, optional[0], optional[1]),
               err);
}

static int change_connection(const struct drbd_device *d, const char *command, const char *option,
                             struct sw_err *err)
{
    const struct word local = address_of(d, NET_REPLICATION_LOCAL);
    const struct word remote = address_of(d, NET_REPLICATION_REMOTE);

    return run(d, PROGRAM_ARGS("drbdsetup", command, local.s, remote.s, option), err);
}

int drbd_seal(const struct drbd_device *d, struct sw_err *err)
{
    uint8_t random[16];
    char secret[2 * sizeof(random) + 1];

    sw_random(random, sizeof(random));
    sw_hex(random, sizeof(random), secret);
    return change_connection(d, "net-options", secret_option(secret).s, err);
}

/* The peer adopts the algorithm. Without --start, DRBD would continue an interrupted comparison. */
int drbd_verify(const struct drbd_device *d, struct sw_err *err)
{
    if (change_connection(d, "net-options", "--verify-alg=sha256", err) < 0)
        return err->code;
    return drbd_setup(d, "verify", "--start=0", err);
}

/* A running comparison takes the new last sector. If it has just ended, this compares one block. */
int drbd_verify_stop(const struct drbd_device *d, struct sw_err *err)
{
    return drbd_setup(d, "verify", "--stop=0", err);
}

static bool is_standalone(const struct drbd_device *d)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct drbd_status s;
    struct sw_err ignored;

    if (drbd_status_read(&text, &ignored) < 0)
        return false;
    s = drbd_status_find(sw_buf_str(&text), d->minor);
    return !s.changing && s.link == REPLICA_STANDALONE;
}

/* The command fails if DRBD has ended the connection by itself. */
int drbd_disconnect(const struct drbd_device *d, struct sw_err *err)
{
    if (is_standalone(d) || change_connection(d, "disconnect", "--force", err) == 0)
        return 0;
    return is_standalone(d) ? 0 : err->code;
}
