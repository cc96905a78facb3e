/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/sandbox/files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/sandbox/container_priv.h"
#include "agent/sandbox/core/mounts.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/base/macro.h"
#include "common/base/user_ns.h"

/* Create a file system that is never swapped: tmpfs with "noswap" (Linux 6.4), or else ramfs. */
static int new_fs(void)
{
    static const struct mounts_opt tmpfs[] = {
        { "source", "tmpfs" }, { "mode", "0700" }, { "noswap", NULL }, { NULL, NULL }
    };
    static const struct mounts_opt ramfs[] = { { "source", "ramfs" },
                                               { "mode", "0700" },
                                               { NULL, NULL } };
    const unsigned attrs = MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV;
    int fd = mounts_new_fs("tmpfs", tmpfs, attrs);

    return fd >= 0 ? fd : mounts_new_fs("ramfs", ramfs, attrs);
}

static int write_one(int dir, size_t i, const struct container_file *f)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    char name[24];
    int r;

    (void)snprintf(name, sizeof(name), FILES_NAME, i);
    fd = openat(dir, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return -errno;
    r = sw_write_all(fd, f->data, f->len);
    if (r == 0 && (fchown(fd, f->uid, f->gid) < 0 || fchmod(fd, f->mode & 0777) < 0))
        r = -errno;
    return r;
}

int files_mount(const struct container_spec *spec, int *out, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int dir = -1;

    *out = -1;
    if (spec->files_len == 0)
        return 0;
    dir = sw_fd_aside(new_fs()); /* a high number, so that the shim's dup2() cannot clobber it */
    if (dir < 0)
        return sw_err_errno(err, -dir, "make a file system in memory");
    for (size_t i = 0; i < spec->files_len; i++) {
        int r = write_one(dir, i, &spec->files[i]);

        if (r < 0) {
            (void)sw_err_errno(err, -r, "write '%s' to memory", spec->files[i].target);
            return sw_user_ns_explain(SW_USER_NS_SET_ID, err);
        }
    }
    *out = sw_steal_fd(&dir);
    return 0;
}

/* Open the file system through the shim's descriptor. A path inside the container cannot be
 * trusted. Return: a descriptor or -errno. */
static int open_through_shim(const struct container *c)
{
    SW_CLEANUP(sw_close_ptr) int link = shimlink_connect(c->dir);
    struct ucred shim;
    socklen_t len = sizeof(shim);
    char path[48];
    int fd;

    if (link < 0)
        return link;
    if (getsockopt(link, SOL_SOCKET, SO_PEERCRED, &shim, &len) < 0)
        return -errno;
    (void)snprintf(path, sizeof(path), "/proc/%d/fd/%d", (int)shim.pid, MOUNTS_FILES_FD);
    fd = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    return fd >= 0 ? fd : -errno;
}

static bool has_contents(int fd, const struct container_file *f)
{
    struct stat st;
    bool same;
    void *p;

    if (fstat(fd, &st) < 0 || (size_t)st.st_size != f->len)
        return false;
    if (f->len == 0)
        return true;
    /* mapped, because a copy of the secret could be swapped */
    p = mmap(NULL, f->len, PROT_READ, MAP_SHARED, fd, 0);
    if (p == MAP_FAILED)
        return false;
    same = memcmp(p, f->data, f->len) == 0;
    (void)munmap(p, f->len);
    return same;
}

static int rewrite_one(int dir, size_t i, const struct container_file *f)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    char name[24];
    int r;

    (void)snprintf(name, sizeof(name), FILES_NAME, i);
    fd = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    if (has_contents(fd, f))
        return 0;
    (void)close(fd);
    /* O_NONBLOCK: do not wait for a lease */
    fd = openat(dir, name, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    r = sw_write_all(fd, f->data, f->len);
    return r == 0 && ftruncate(fd, (off_t)f->len) < 0 ? -errno : r;
}

int files_rewrite(const struct container *c, const struct container_file *files, size_t n,
                  struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int dir = open_through_shim(c);

    if (dir < 0)
        return sw_err_errno(err, -dir, "open the files in memory");
    for (size_t i = 0; i < n; i++) {
        /* A variable stays, so that an exec sees the same value as the first process. */
        int r = files[i].target[0] == '/' ? rewrite_one(dir, i, &files[i]) : 0;

        if (r < 0)
            return sw_err_errno(err, -r, "write '%s' to memory", files[i].target);
    }
    return 0;
}
