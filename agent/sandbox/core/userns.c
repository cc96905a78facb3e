/* SPDX-License-Identifier: Apache-2.0
 * userns.c - creates and enters user namespaces.
 *
 * A user namespace can only be created with a process in it, and its mapping is written from
 * outside (user_namespaces(7)). A temporary child therefore creates it and stops. Descriptors keep
 * the namespace alive after the child is killed. */
#include "agent/sandbox/core/userns.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/sched.h>
#include <linux/securebits.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/base/macro.h"

#define MAP_LINE "%10u %10u %10u\n" /* as the kernel prints it */

static const struct {
    int flag;
    const char *file;
} kinds[] = { { CLONE_NEWNET, "ns/net" }, { CLONE_NEWIPC, "ns/ipc" }, { CLONE_NEWUTS, "ns/uts" } };

static uint32_t shift(uint32_t first, uint32_t count, uint32_t id)
{
    return count == 0 || id < count ? first + id : USERNS_NO_ID;
}

uint32_t userns_uid(const struct userns_map *map, uint32_t id)
{
    return shift(map->uid, map->count, id);
}

uint32_t userns_gid(const struct userns_map *map, uint32_t id)
{
    return shift(map->gid, map->count, id);
}

/* ---- creation ---- */

static int open_of(pid_t pid, const char *file, int flags)
{
    char path[64];
    int fd;

    (void)snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, file);
    fd = open(path, flags | O_CLOEXEC);
    return fd >= 0 ? fd : -errno;
}

static bool has_range(pid_t pid, const char *file, uint32_t first, uint32_t count)
{
    SW_CLEANUP(sw_close_ptr) int fd = open_of(pid, file, O_RDONLY);
    char wanted[40];
    char found[40] = "";

    (void)snprintf(wanted, sizeof(wanted), MAP_LINE, 0u, first, count);
    return fd >= 0 && read(fd, found, sizeof(found) - 1) > 0 && strcmp(found, wanted) == 0;
}

static int write_range(pid_t pid, const char *file, uint32_t first, uint32_t count)
{
    SW_CLEANUP(sw_close_ptr) int fd = open_of(pid, file, O_WRONLY);
    char line[40];

    (void)snprintf(line, sizeof(line), MAP_LINE, 0u, first, count);
    return fd < 0 ? fd : sw_write_all(fd, line, strlen(line));
}

/* The body of the child. It makes only system calls, because the parent may have threads. Return: a
 * positive errno. */
static int holder_main(pid_t parent, int existing, int owned)
{
    if ((existing >= 0 ? setns(existing, CLONE_NEWUSER) : unshare(CLONE_NEWUSER)) < 0 ||
        unshare(owned) < 0 || syscall(SYS_prctl, PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0) < 0)
        return errno;
    if (getppid() == parent)
        (void)syscall(SYS_kill, getpid(), SIGSTOP);
    return EINTR;
}

static int wait_for(pid_t pid, int flags)
{
    int status = 0;

    while (waitpid(pid, &status, __WALL | flags) < 0 && errno == EINTR)
        continue;
    return status;
}

/* Return: the pid of a child that has stopped inside the namespaces, or -errno. */
static pid_t start_holder(int existing, int owned)
{
    /* a copy of the descriptors would keep pipes open */
    struct clone_args args = { .flags = CLONE_FILES };
    pid_t parent = getpid();
    pid_t pid = (pid_t)syscall(SYS_clone3, &args, sizeof(args));
    int status;

    if (pid == 0)
        (void)syscall(SYS_exit_group, holder_main(parent, existing, owned));
    if (pid <= 0)
        return -errno;
    status = wait_for(pid, WUNTRACED);
    if (WIFSTOPPED(status))
        return pid;
    return WIFEXITED(status) && WEXITSTATUS(status) != 0 ? -WEXITSTATUS(status) : -EINTR;
}

static int open_from_holder(struct userns *ns, pid_t holder, int owned)
{
    int r = 0;

    if (ns->fd < 0) {
        r = write_range(holder, "uid_map", ns->map.uid, ns->map.count);
        if (r == 0)
            r = write_range(holder, "gid_map", ns->map.gid, ns->map.count);
        if (r == 0)
            r = ns->fd = open_of(holder, "ns/user", O_RDONLY);
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(kinds) && r >= 0; i++)
        if ((owned & kinds[i].flag) != 0)
            r = ns->owned[i] = open_of(holder, kinds[i].file, O_RDONLY);
    return r;
}

int userns_open(struct userns *ns, const struct userns_map *map, pid_t with, int owned,
                struct sw_err *err)
{
    pid_t holder;
    int r;

    ns->map = *map;
    if (map->count == 0)
        return 0;
    if (with != 0 && has_range(with, "uid_map", map->uid, map->count) &&
        has_range(with, "gid_map", map->gid, map->count))
        ns->fd = open_of(with, "ns/user", O_RDONLY);
    holder = start_holder(ns->fd, owned);
    if (holder == -ENOSPC)
        return sw_err_set(err, holder,
                          "make a user namespace: this node allows no more (sysctl "
                          "user.max_user_namespaces)");
    if (holder <= 0)
        return sw_err_errno(err, -holder, "make a user namespace");
    r = open_from_holder(ns, holder, owned);
    (void)kill(holder, SIGKILL);
    (void)wait_for(holder, 0);
    return r < 0 ? sw_err_errno(err, -r, "map %u ids from %u on", map->count, map->uid) : 0;
}

void userns_close(struct userns *ns)
{
    sw_close_ptr(&ns->fd);
    for (size_t i = 0; i < SW_ARRAY_LEN(kinds); i++)
        sw_close_ptr(&ns->owned[i]);
}

/* ---- use ---- */

int userns_join_owned(const struct userns *ns, struct sw_err *err)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(kinds); i++)
        if (ns->owned[i] >= 0 && setns(ns->owned[i], kinds[i].flag) < 0)
            return sw_err_errno(err, errno, "enter %s", kinds[i].file);
    return 0;
}

int userns_create_as_root(const struct userns *ns, struct sw_err *err)
{
    int dumpable;

    if (ns->fd < 0)
        return 0;
    dumpable = prctl(PR_GET_DUMPABLE, 0, 0, 0, 0);
    if (prctl(PR_SET_SECUREBITS, SECBIT_NO_SETUID_FIXUP, 0, 0, 0) < 0)
        return sw_err_errno(err, errno, "keep capabilities");
    (void)setfsgid(ns->map.gid);
    (void)setfsuid(ns->map.uid);
    (void)prctl(PR_SET_DUMPABLE, dumpable, 0, 0, 0); /* a change of ids resets it */
    return 0;
}

int userns_map_mount(const struct userns *ns, int tree, const char *name, struct sw_err *err)
{
    struct mount_attr attr = { .attr_set = MOUNT_ATTR_IDMAP, .userns_fd = (unsigned)ns->fd };

    if (ns->fd < 0 || mount_setattr(tree, "", AT_EMPTY_PATH, &attr, sizeof(attr)) == 0)
        return 0;
    if (errno == EINVAL)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "user namespaces need a file system with idmapped mounts (ext4, xfs, "
                          "btrfs) for '%s'",
                          name);
    return sw_err_errno(err, errno, "map the owners of '%s'", name);
}

int userns_enter(int fd, struct sw_err *err)
{
    if (fd < 0)
        return 0;
    if (setns(fd, CLONE_NEWUSER) < 0 || setgroups(0, NULL) < 0 || setresgid(0, 0, 0) < 0 ||
        setresuid(0, 0, 0) < 0 || prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) < 0)
        return sw_err_errno(err, errno, "enter the user namespace");
    return 0;
}
