/* SPDX-License-Identifier: Apache-2.0
 * mounts_std.c - /proc, /dev, /sys as Docker gives them, and what of them is hidden. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "agent/sandbox/core/cgroup.h"
#include "agent/sandbox/core/inroot.h"
#include "agent/sandbox/core/mounts.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/user_ns.h"

#define TTY_GROUP    5
#define OVERFLOW_UID 65534 /* shown for an owner that the user namespace does not map */
#define SAFE         (MOUNT_ATTR_NOSUID | MOUNT_ATTR_NOEXEC | MOUNT_ATTR_NODEV)

/* A directory that must be itself: an image that has a link where /proc belongs is refused, the
 * link is not followed (CVE-2026-41579). */
static int plain_dir(int base, const char *path, struct sw_err *err)
{
    int fd = inroot_open_plain(base, path, O_PATH | O_DIRECTORY, false);

    if (fd == -ENOENT && mkdirat(base, path, 0755) == 0)
        fd = inroot_open_plain(base, path, O_PATH | O_DIRECTORY, false);
    if (fd == -ELOOP || fd == -ENOTDIR)
        return sw_err_set(err, SW_E_INVALID, "/%s of the image must be an ordinary directory",
                          path);
    return fd >= 0 ? fd : sw_err_errno(err, -fd, "make mountpoint /%s", path);
}

/* New file system of @type at @path below @base. Return: its root, or -errno. */
static int mount_new(int base, const char *path, const char *type, const struct mounts_opt *opts,
                     unsigned attrs, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int target = plain_dir(base, path, err);
    int fd;
    int r;

    if (target < 0)
        return err->code;
    fd = mounts_new_fs(type, opts, attrs);
    if (fd < 0)
        return sw_err_errno(err, -fd, "mount %s", type);
    r = mounts_attach(fd, target);
    if (r < 0) {
        (void)close(fd);
        return sw_err_errno(err, -r, "mount %s at '%s'", type, path);
    }
    return fd;
}

static int mount_only(int base, const char *path, const char *type, const struct mounts_opt *opts,
                      unsigned attrs, struct sw_err *err)
{
    int fd = mount_new(base, path, type, opts, attrs, err);

    if (fd < 0)
        return fd;
    (void)close(fd);
    return 0;
}

/* In a user namespace, device nodes cannot be created, so the node's own file @source is mounted at
 * @name in @dir. It keeps its owner and mode. If root could change those, the mount is read-only,
 * which does not restrict the use of the device. */
static int bind_device(const char *source, int dir, const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int tree = -1;
    SW_CLEANUP(sw_close_ptr) int target = -1;
    struct stat st;
    int r;

    tree = open_tree(AT_FDCWD, source, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    if (tree < 0 || fstat(tree, &st) < 0)
        return sw_err_errno(err, errno, "open device '%s'", source);
    if (!S_ISCHR(st.st_mode) && !S_ISBLK(st.st_mode))
        return sw_err_set(err, SW_E_INVALID, "'%s' of this node is not a device", source);
    if (mknodat(dir, name, S_IFREG, 0) < 0 && errno != EEXIST)
        return sw_err_errno(err, errno, "make the mountpoint for '%s'", source);
    r = target = inroot_open_plain(dir, name, O_PATH, false);
    if (r >= 0)
        r = mounts_set_attr(tree, false, st.st_uid == OVERFLOW_UID ? 0 : MOUNT_ATTR_RDONLY,
                            MS_PRIVATE);
    if (r == 0)
        r = mounts_attach(tree, target);
    return r < 0 ? sw_err_errno(err, -r, "mount device '%s'", source) : 0;
}

static int add_default_device(int dev, const char *name, dev_t number, struct sw_err *err)
{
    char path[32];

    (void)snprintf(path, sizeof(path), "/dev/%s", name);
    if (sw_in_user_ns())
        return bind_device(path, dev, name, err);
    return mknodat(dev, name, S_IFCHR | 0666, number) < 0
               ? sw_err_errno(err, errno, "make %s", path)
               : 0;
}

static int fill_dev(int dev, struct sw_err *err)
{
    static const struct {
        const char *name;
        unsigned major, minor;
    } nodes[] = { { "null", 1, 3 },   { "zero", 1, 5 },    { "full", 1, 7 },
                  { "random", 1, 8 }, { "urandom", 1, 9 }, { "tty", 5, 0 } };
    static const char *const links[][2] = {
        { "/proc/self/fd", "fd" },       { "/proc/self/fd/0", "stdin" },
        { "/proc/self/fd/1", "stdout" }, { "/proc/self/fd/2", "stderr" },
        { "pts/ptmx", "ptmx" },          { "/proc/kcore", "core" },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(nodes); i++)
        if (add_default_device(dev, nodes[i].name, makedev(nodes[i].major, nodes[i].minor), err) <
            0)
            return err->code;
    for (size_t i = 0; i < SW_ARRAY_LEN(links); i++)
        if (symlinkat(links[i][0], dev, links[i][1]) < 0)
            return sw_err_errno(err, errno, "make /dev/%s", links[i][1]);
    return 0;
}

/* Clone the /dev/shm of process @pid. A mount can be cloned only from inside its mount namespace,
 * so this enters that namespace and returns. Return: a detached mount, or -errno. */
static int clone_shm_of(pid_t pid)
{
    SW_CLEANUP(sw_close_ptr) int own = open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC);
    SW_CLEANUP(sw_close_ptr) int root = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
    SW_CLEANUP(sw_close_ptr) int theirs = -1;
    SW_CLEANUP(sw_close_ptr) int top = -1;
    SW_CLEANUP(sw_close_ptr) int shm = -1;
    char path[64];
    int fd;

    (void)snprintf(path, sizeof(path), "/proc/%d/ns/mnt", (int)pid);
    theirs = open(path, O_RDONLY | O_CLOEXEC);
    if (own < 0 || root < 0 || theirs < 0 || setns(theirs, CLONE_NEWNS) < 0)
        return -errno;
    top = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
    shm = inroot_open_plain(top, "dev/shm", O_PATH | O_DIRECTORY, false);
    fd = shm >= 0 ? mounts_clone(shm, false) : shm;
    if (setns(own, CLONE_NEWNS) < 0 || fchdir(root) < 0 || chroot(".") < 0)
        _exit(128); /* must not continue inside another container */
    return fd;
}

/* /dev/shm is shared with whoever shares the IPC namespace. */
static int mount_shm(const Swarm__V1__ShimSpec *spec, const struct mounts *m, struct sw_err *err)
{
    char size[32];
    struct mounts_opt opts[] = {
        { "source", "shm" }, { "mode", "1777" }, { "size", size }, { NULL, NULL }
    };
    bool node = spec->ipc_ns == SWARM__V1__SHIM_SPEC__NS__HOST;
    SW_CLEANUP(sw_close_ptr) int shared = -1;
    SW_CLEANUP(sw_close_ptr) int target = -1;
    int r;

    if (spec->no_shm)
        return 0;
    if (node)
        shared = open_tree(AT_FDCWD, "/dev/shm", OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    else if (spec->ipc_ns == SWARM__V1__SHIM_SPEC__NS__JOIN)
        shared = clone_shm_of(spec->ipc_pid);
    if (shared < 0) { /* private, or the node or other container has none */
        (void)snprintf(size, sizeof(size), "%llu", (unsigned long long)spec->shm_bytes);
        return mount_only(m->dev, "shm", "tmpfs", opts, SAFE, err);
    }
    target = plain_dir(m->dev, "shm", err);
    if (target < 0)
        return err->code;
    r = mounts_attach(shared, target);
    return r < 0 ? sw_err_errno(err, -r, "mount shared memory") : 0;
}

/* The root of an mqueue file system is created with the IPC namespace and belongs to the node's
 * root, so it is given to the container's root. */
static int mount_mqueue(const Swarm__V1__ShimSpec *spec, const struct mounts *m, struct sw_err *err)
{
    static const struct mounts_opt opts[] = { { "source", "mqueue" }, { NULL, NULL } };
    const struct userns_map *ids = &m->users->map;
    int r = mount_only(m->dev, "mqueue", "mqueue", opts, SAFE, err);

    if (r == 0 && ids->count > 0 && spec->ipc_ns == SWARM__V1__SHIM_SPEC__NS__PRIVATE &&
        fchownat(m->dev, "mqueue", ids->uid, ids->gid, AT_SYMLINK_NOFOLLOW) < 0)
        return sw_err_errno(err, errno, "set the owner of /dev/mqueue");
    return r;
}

static int mount_dev(const Swarm__V1__ShimSpec *spec, struct mounts *m, struct sw_err *err)
{
    static const struct mounts_opt dev[] = {
        { "source", "tmpfs" }, { "mode", "755" }, { "size", "65536k" }, { NULL, NULL }
    };
    char tty[16];
    const struct mounts_opt pts[] = { { "source", "devpts" }, { "newinstance", NULL },
                                      { "ptmxmode", "0666" }, { "mode", "0620" },
                                      { "gid", tty },         { NULL, NULL } };
    int r = 0;

    m->dev =
        mount_new(m->root, "dev", "tmpfs", dev, MOUNT_ATTR_NOSUID | MOUNT_ATTR_STRICTATIME, err);
    if (m->dev < 0)
        return m->dev;
    r = fill_dev(m->dev, err);
    if (r < 0)
        return r;
    (void)snprintf(tty, sizeof(tty), "%u", userns_gid(&m->users->map, TTY_GROUP));
    m->pts = mount_new(m->dev, "pts", "devpts", pts, MOUNT_ATTR_NOSUID | MOUNT_ATTR_NOEXEC, err);
    if (m->pts < 0)
        return m->pts;
    if (!mounts_taken(spec, "/dev/mqueue"))
        r = mount_mqueue(spec, m, err);
    if (r == 0 && !mounts_taken(spec, "/dev/shm"))
        r = mount_shm(spec, m, err);
    return r;
}

/* Bind-mounts the directory @source of the node at @path below @base. */
static int bind_cgroup(int base, const char *path, const char *source, unsigned attrs,
                       struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int target = plain_dir(base, path, err);
    SW_CLEANUP(sw_close_ptr) int dir = -1;
    SW_CLEANUP(sw_close_ptr) int clone = -1;
    int r;

    if (target < 0)
        return err->code;
    dir = open(source, O_PATH | O_DIRECTORY | O_CLOEXEC);
    clone = dir < 0 ? -errno : mounts_clone(dir, false);
    r = clone < 0 ? clone : mounts_set_attr(clone, false, attrs, MS_PRIVATE);
    if (r == 0)
        r = mounts_attach(clone, target);
    return r < 0 ? sw_err_errno(err, -r, "mount '%s'", source) : 0;
}

/* Version 1: a tmpfs with the container's own cgroup for each controller, whatever the cgroup
 * namespace. Runtimes such as Java's read their limits there. Read-only unless the container is
 * privileged (CVE-2022-0492). */
static int mount_cgroup1(int sys, const struct cgroup *cg, unsigned rdonly, struct sw_err *err)
{
    static const struct mounts_opt dir[] = { { "source", "tmpfs" },
                                             { "mode", "755" },
                                             { NULL, NULL } };
    SW_CLEANUP(sw_close_ptr) int fd = mount_new(sys, "fs/cgroup", "tmpfs", dir, SAFE, err);
    int r = 0;

    if (fd < 0)
        return fd;
    for (unsigned i = 0; i < CGROUP_CONTROLLERS && r == 0; i++) {
        const char *name = cgroup_controller_name((enum cgroup_controller)i);
        char own[CGROUP_PATH_MAX];

        if (cgroup_has(cg, (enum cgroup_controller)i) && i != CGROUP_UNIFIED &&
            cgroup_dir(cg, (enum cgroup_controller)i, own) == 0)
            r = bind_cgroup(fd, name, own, SAFE | rdonly, err);
    }
    if (r == 0) {
        r = mounts_set_attr(fd, false, rdonly, 0);
        if (r < 0)
            return sw_err_errno(err, -r, "protect /sys/fs/cgroup");
    }
    return r;
}

static int mount_sys(const Swarm__V1__ShimSpec *spec, const struct cgroup *cg, struct mounts *m,
                     struct sw_err *err)
{
    static const struct mounts_opt opts[] = { { "source", "sysfs" }, { NULL, NULL } };
    static const struct mounts_opt cg2[] = { { "source", "cgroup" }, { NULL, NULL } };
    unsigned rdonly = spec->privileged ? 0 : MOUNT_ATTR_RDONLY;
    SW_CLEANUP(sw_close_ptr) int sys = -1;

    sys = mount_new(m->root, "sys", "sysfs", opts, SAFE | rdonly, err);
    if (sys < 0)
        return sys;
    if (mounts_taken(spec, "/sys/fs/cgroup"))
        return 0;
    if (cg->version == 1)
        return mount_cgroup1(sys, cg, rdonly, err);
    /* In the initial cgroup namespace, a new mount of cgroup2 sets the options of the whole
     * hierarchy, such as nsdelegate. A bind mount leaves them alone. */
    if (spec->cgroup_ns != SWARM__V1__SHIM_SPEC__NS__PRIVATE)
        return bind_cgroup(sys, "fs/cgroup", cg->root, SAFE | rdonly, err);
    return mount_only(sys, "fs/cgroup", "cgroup2", cg2, SAFE | rdonly, err);
}

int mounts_defaults(const Swarm__V1__ShimSpec *spec, const struct cgroup *cg, struct mounts *m,
                    struct sw_err *err)
{
    static const struct mounts_opt proc[] = { { "source", "proc" }, { NULL, NULL } };
    int r = 0;

    m->proc = mount_new(m->root, "proc", "proc", proc, SAFE, err);
    if (m->proc < 0)
        return m->proc;
    if (!mounts_taken(spec, "/dev"))
        r = mount_dev(spec, m, err);
    if (r == 0 && !mounts_taken(spec, "/sys"))
        r = mount_sys(spec, cg, m, err);
    return r;
}

/* ---- masked and read-only paths ---- */

const char *const mounts_default_masked[] = {
    "/proc/acpi",
    "/proc/asound",
    "/proc/interrupts",
    "/proc/kcore",
    "/proc/keys",
    "/proc/latency_stats",
    "/proc/sched_debug",
    "/proc/scsi",
    "/proc/timer_list",
    "/proc/timer_stats",
    "/sys/firmware",
    "/sys/devices/virtual/powercap",
    NULL,
};

const char *const mounts_default_readonly[] = { "/proc/bus",           "/proc/fs",
                                                "/proc/irq",           "/proc/sys",
                                                "/proc/sysrq-trigger", NULL };

/* @empty: an empty read-only tmpfs, cloned for each directory. */
/* What hides a path. Before Linux 6.15 only a mount that has its place can be cloned, a detached
 * one cannot: the first path hidden gets the mount itself, every further one a clone of it. */
struct cover {
    int fd; /* borrowed */
    bool placed;
};

struct covers {
    struct cover empty; /* a directory */
    struct cover null;
};

static int put_cover(struct cover *cover, int target)
{
    SW_CLEANUP(sw_close_ptr) int clone = -1;
    int r;

    if (!cover->placed) {
        r = mounts_attach(cover->fd, target);
        cover->placed = r == 0;
        return r;
    }
    clone = mounts_clone(cover->fd, false);
    return clone < 0 ? clone : mounts_attach(clone, target);
}

static bool is_kernel_path(const char *path)
{
    return strncmp(path, "/proc/", 6) == 0 || strncmp(path, "/sys/", 5) == 0;
}

/* A user may list paths of the image, such as /bin, which can be symbolic links. The default paths
 * never are, so a link there is an error. */
static int open_listed(const struct mounts *m, const char *path, bool by_user)
{
    return by_user ? inroot_open(m->root, path, O_PATH, 0)
                   : inroot_open_plain(m->root, path, O_PATH, false);
}

static int mask(const struct mounts *m, struct covers *covers, const char *path, bool by_user,
                struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int target = open_listed(m, path, by_user);
    struct stat st;
    int r;

    if (target == -ENOENT || target == -ENOTDIR)
        return 0;
    if (target < 0)
        return sw_err_errno(err, -target, "mask %s", path);
    if (fstat(target, &st) < 0)
        return sw_err_errno(err, errno, "mask %s", path);
    r = put_cover(S_ISDIR(st.st_mode) ? &covers->empty : &covers->null, target);
    return r < 0 ? sw_err_errno(err, -r, "mask %s", path) : 0;
}

/* Side channels of GHSA-jq35-85cj-fj4p: each processor's throttle counters. */
static int mask_throttle(const struct mounts *m, struct covers *covers, struct sw_err *err)
{
    int fd = inroot_open_plain(m->root, "/sys/devices/system/cpu", O_RDONLY | O_DIRECTORY, false);
    DIR *d = fd >= 0 ? fdopendir(fd) : NULL;
    char path[128 + NAME_MAX];
    struct dirent *e;
    int r = 0;

    if (d == NULL) {
        if (fd >= 0)
            (void)close(fd);
        return 0;
    }
    while (r == 0 && (e = readdir(d)) != NULL) {
        if (strncmp(e->d_name, "cpu", 3) != 0 || e->d_name[3] < '0' || e->d_name[3] > '9')
            continue;
        (void)snprintf(path, sizeof(path), "/sys/devices/system/cpu/%s/thermal_throttle",
                       e->d_name);
        r = mask(m, covers, path, false, err);
    }
    (void)closedir(d);
    return r;
}

static int protect(const struct mounts *m, const char *path, bool by_user, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int target = open_listed(m, path, by_user);
    SW_CLEANUP(sw_close_ptr) int cover = -1;
    int r;

    if (target == -ENOENT || target == -ENOTDIR)
        return 0;
    if (target < 0)
        return sw_err_errno(err, -target, "protect %s", path);
    cover = mounts_clone(target, true);
    if (cover < 0)
        return sw_err_errno(err, -cover, "protect %s", path);
    r = mounts_set_attr(cover, true, MOUNT_ATTR_RDONLY | (is_kernel_path(path) ? SAFE : 0), 0);
    if (r == 0)
        r = mounts_attach(cover, target);
    return r < 0 ? sw_err_errno(err, -r, "protect %s", path) : 0;
}

int mounts_protect(const Swarm__V1__ShimSpec *spec, const struct mounts *m, struct sw_err *err)
{
    static const struct mounts_opt opts[] = { { "source", "tmpfs" },
                                              { "size", "0" },
                                              { "nr_inodes", "2" },
                                              { "mode", "755" },
                                              { NULL, NULL } };
    SW_CLEANUP(sw_close_ptr) int empty = -1;
    struct covers covers = { .null = { .fd = m->null } };
    const bool defaults = !spec->privileged && !spec->unmask;
    const bool default_masks = defaults && !spec->has_masked_paths;
    int r = 0;

    for (size_t i = 0;
         defaults && !spec->has_readonly_paths && r == 0 && mounts_default_readonly[i] != NULL; i++)
        r = protect(m, mounts_default_readonly[i], false, err);
    for (size_t i = 0; r == 0 && i < spec->n_readonly_paths; i++)
        r = protect(m, spec->readonly_paths[i], true, err);
    if (r < 0 || (!default_masks && spec->n_masked_paths == 0))
        return r;
    empty = mounts_new_fs("tmpfs", opts, SAFE | MOUNT_ATTR_RDONLY);
    if (empty < 0)
        return sw_err_errno(err, -empty, "mount the mask");
    covers.empty.fd = empty;
    for (size_t i = 0; default_masks && r == 0 && mounts_default_masked[i] != NULL; i++)
        r = mask(m, &covers, mounts_default_masked[i], false, err);
    for (size_t i = 0; r == 0 && i < spec->n_masked_paths; i++)
        r = mask(m, &covers, spec->masked_paths[i], true, err);
    /* Also with a list of the user's, which is often a copy of what inspect shows. */
    return r < 0 ? r : mask_throttle(m, &covers, err);
}

/* ---- further devices ---- */

static int make_node(const struct mounts *m, const char *source, const char *target,
                     const struct stat *owner, struct sw_err *err)
{
    char path[PATH_MAX];
    SW_CLEANUP(sw_close_ptr) int dir = -1;
    struct stat old;
    char *name;

    if (snprintf(path, sizeof(path), "%s", target) >= (int)sizeof(path))
        return sw_err_set(err, -ENAMETOOLONG, "make device '%s'", target);
    name = strrchr(path, '/');
    if (name == NULL || name[1] == '\0')
        return sw_err_set(err, SW_E_INVALID, "invalid device path '%s'", target);
    *name++ = '\0';
    dir = inroot_mkdirs(m->root, path[0] != '\0' ? path : "/");
    if (dir < 0)
        return sw_err_errno(err, -dir, "make device '%s'", target);
    /* If /dev is a bind mount, this may be the host's own node, which must not be replaced. */
    if (m->dev < 0 && fstatat(dir, name, &old, 0) == 0 && old.st_dev == owner->st_dev &&
        old.st_ino == owner->st_ino)
        return 0;
    (void)unlinkat(dir, name, 0);
    if (sw_in_user_ns())
        return bind_device(source, dir, name, err);
    if (mknodat(dir, name, owner->st_mode, owner->st_rdev) < 0)
        return sw_err_errno(err, errno, "make device '%s'", target);
    if (fchownat(dir, name, userns_uid(&m->users->map, owner->st_uid),
                 userns_gid(&m->users->map, owner->st_gid), AT_SYMLINK_NOFOLLOW) < 0)
        return sw_err_errno(err, errno, "give device '%s' its owner", target);
    return 0;
}

/* --privileged: every node of the host's /dev but terminals and what /dev/shm and the like hold. */
static int copy_host_nodes(const struct mounts *m, int host, const char *prefix, int depth,
                           struct sw_err *err)
{
    static const char *const skip[] = { "pts", "shm", "mqueue", "fd", "console", ".lxc" };
    DIR *d = fdopendir(host);
    struct dirent *e;
    int r = 0;

    if (d == NULL) {
        (void)close(host);
        return 0;
    }
    while (r == 0 && (e = readdir(d)) != NULL) {
        char path[PATH_MAX];
        struct stat st;
        bool leave_out = e->d_name[0] == '.';

        for (size_t i = 0; i < SW_ARRAY_LEN(skip); i++)
            leave_out |= strcmp(e->d_name, skip[i]) == 0;
        /* A bind mount of ptmx would not lead to the container's own devpts. */
        leave_out |= sw_in_user_ns() && strcmp(e->d_name, "ptmx") == 0;
        if (leave_out || fstatat(dirfd(d), e->d_name, &st, AT_SYMLINK_NOFOLLOW) < 0 ||
            snprintf(path, sizeof(path), "%s/%s", prefix, e->d_name) >= (int)sizeof(path))
            continue;
        if (S_ISDIR(st.st_mode) && depth < 4) {
            int sub = openat(dirfd(d), e->d_name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

            if (sub >= 0)
                r = copy_host_nodes(m, sub, path, depth + 1, err);
        } else if (S_ISCHR(st.st_mode) || S_ISBLK(st.st_mode)) {
            r = make_node(m, path, path, &st, err);
        }
    }
    (void)closedir(d);
    return r;
}

int mounts_devices(const Swarm__V1__ShimSpec *spec, const struct mounts *m, struct sw_err *err)
{
    int r = 0;

    if (spec->privileged && m->dev >= 0) {
        int host = open("/dev", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

        if (host >= 0)
            r = copy_host_nodes(m, host, "/dev", 0, err);
    }
    for (size_t i = 0; i < spec->n_devices && r == 0; i++) {
        const Swarm__V1__ShimDevice *dev = spec->devices[i];
        struct stat st;

        if (stat(dev->source, &st) < 0 || (!S_ISCHR(st.st_mode) && !S_ISBLK(st.st_mode)))
            return sw_err_set(err, SW_E_INVALID,
                              "error gathering device information while adding custom device "
                              "\"%s\": no such file or directory",
                              dev->source);
        if (dev->mode != 0)
            st.st_mode = (st.st_mode & S_IFMT) | (dev->mode & 0777);
        if (dev->uid_set)
            st.st_uid = dev->uid;
        if (dev->gid_set)
            st.st_gid = dev->gid;
        r = make_node(m, dev->source, dev->target, &st, err);
    }
    return r;
}
