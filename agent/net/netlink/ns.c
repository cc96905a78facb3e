/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/netlink/ns.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "common/log/log.h"

#define NS_SELF      "/proc/thread-self/ns/net"
#define NS_PROC_USES 64

static int ns_open(const char *path, struct sw_err *err)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return sw_err_errno(err, errno, "open network namespace %s", path);
    return fd;
}

int ns_open_self(struct sw_err *err)
{
    return ns_open(NS_SELF, err);
}

int ns_open_pid(int pid, struct sw_err *err)
{
    char path[64];

    snprintf(path, sizeof(path), "/proc/%d/ns/net", pid);
    return ns_open(path, err);
}

int ns_foreign(int fd, struct sw_err *err)
{
    struct stat own;
    struct stat other;

    if (stat(NS_SELF, &own) < 0 || fstat(fd, &other) < 0)
        return sw_err_errno(err, errno, "compare network namespaces");
    if (own.st_dev == other.st_dev && own.st_ino == other.st_ino)
        return sw_err_set(err, SW_E_CONFLICT, "this network namespace is the node's own");
    return 0;
}

/* After a reboot the file is still there, but nothing is mounted on it. */
static bool ns_is_pinned(const char *path)
{
    struct statfs st;

    return statfs(path, &st) == 0 && (unsigned long)st.f_type == NSFS_MAGIC;
}

static int ns_pin_self(const char *path, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int file = -1;

    file = open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0444);
    if (file < 0)
        return sw_err_errno(err, errno, "create %s", path);
    if (mount(NS_SELF, path, "none", MS_BIND, NULL) < 0)
        return sw_err_errno(err, errno, "bind network namespace to %s", path);
    return 0;
}

int ns_open_pinned(const char *path, int home, bool *made, struct sw_err *err)
{
    int r;

    *made = false;
    if (ns_is_pinned(path))
        return ns_open(path, err);
    if (unshare(CLONE_NEWNET) < 0)
        return sw_err_errno(err, errno, "make network namespace");
    r = ns_pin_self(path, err);
    if (r == 0)
        r = ns_open_self(err);
    ns_leave(home);
    if (r < 0)
        ns_unpin(path);
    else
        *made = true;
    return r;
}

void ns_unpin(const char *path)
{
    if (umount2(path, MNT_DETACH) < 0 && errno != EINVAL && errno != ENOENT)
        log_warn("network namespace not unmounted path=%s error=%s", path, strerror(errno));
    if (unlink(path) < 0 && errno != ENOENT)
        log_warn("network namespace not unlinked path=%s error=%s", path, strerror(errno));
}

int ns_enter(int fd, struct sw_err *err)
{
    if (setns(fd, CLONE_NEWNET) < 0)
        return sw_err_errno(err, errno, "enter network namespace");
    return 0;
}

void ns_leave(int home)
{
    if (setns(home, CLONE_NEWNET) < 0) {
        log_error("cannot return to the node's network namespace error=%s", strerror(errno));
        abort();
    }
}

static int ns_proc_new(void)
{
    SW_CLEANUP(sw_close_ptr) int fs = fsopen("proc", FSOPEN_CLOEXEC);
    int fd = -1;

    if (fs >= 0 && fsconfig(fs, FSCONFIG_CMD_CREATE, NULL, NULL, 0) == 0)
        fd = fsmount(fs, FSMOUNT_CLOEXEC, 0);
    return fd >= 0 ? fd : open("/proc", O_PATH | O_DIRECTORY | O_CLOEXEC);
}

/* Open a sysctl of the calling thread's network namespace.
 *
 * "sys/net/ipv4" is a different directory in each namespace, and a procfs instance keeps all that
 * were looked up in one list. With a thousand containers, searching that list in /proc would cost
 * more than the rest of their network setup. The process therefore uses a private procfs instance
 * and replaces it after NS_PROC_USES lookups.
 * syscalls: fsopen, fsconfig, fsmount */
static int ns_sysctl_open(const char *path, int flags)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static int proc = -1;
    static unsigned uses;
    char full[256];
    int fd;

    (void)pthread_mutex_lock(&lock);
    if (proc < 0 || ++uses > NS_PROC_USES) {
        if (proc >= 0)
            (void)close(proc);
        proc = ns_proc_new();
        uses = 0;
    }
    snprintf(full, sizeof(full), "sys/%s", path);
    fd = openat(proc, full, flags | O_CLOEXEC);
    if (fd < 0)
        fd = -errno;
    (void)pthread_mutex_unlock(&lock);
    return fd;
}

struct ns_path ns_conf(const char *family, const char *link, const char *name)
{
    struct ns_path path;

    (void)snprintf(path.s, sizeof(path.s), "net/%s/conf/%s/%s", family, link, name);
    return path;
}

int ns_sysctl(const char *path, const char *value, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;

    fd = ns_sysctl_open(path, O_WRONLY);
    if (fd < 0)
        return sw_err_errno(err, -fd, "open /proc/sys/%s", path);
    if (write(fd, value, strlen(value)) < 0)
        return sw_err_errno(err, errno, "write '%s' to /proc/sys/%s", value, path);
    return 0;
}

int ns_sysctl_get(const char *path, long *out)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    char text[64];
    ssize_t n;

    fd = ns_sysctl_open(path, O_RDONLY);
    if (fd < 0)
        return fd;
    n = read(fd, text, sizeof(text) - 1);
    if (n < 0)
        return -errno;
    text[n] = '\0';
    *out = sw_int_or(text, 0);
    return 0;
}
