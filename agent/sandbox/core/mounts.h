/* SPDX-License-Identifier: Apache-2.0
 * mounts.h - everything a container sees as its file system, built in a mount namespace of its own.
 *
 * How it works. Sources are cloned as detached mounts while the host's tree is still visible, then
 * the overlay is mounted, then each mount is moved onto a target *descriptor* that was resolved
 * inside the new root. No target is ever named as text to mount(2), hence no symbolic link of an
 * image and no race in a shared volume can lead a mount elsewhere (CVE-2021-30465, -2025-31133,
 * -2025-52565, -2025-52881). Last comes pivot_root(2); the host's tree is then gone. */
#ifndef SWARM_AGENT_SANDBOX_CORE_MOUNTS_H
#define SWARM_AGENT_SANDBOX_CORE_MOUNTS_H

#include <stdbool.h>
#include <stdint.h>
#include <swarm/v1/shim.pb-c.h>

#include "agent/sandbox/core/userns.h"
#include "common/base/err.h"

struct cgroup;

/* The descriptor at which the shim inherits the result of files_mount(), if there is one. */
#define MOUNTS_FILES_FD 4

struct mounts {
    int root;    /* the overlay; O_PATH */
    int proc;    /* root of the container's procfs */
    int dev;     /* root of its /dev, -1 when a bind mount is put there */
    int pts;     /* root of its devpts */
    int null;    /* a read-only clone of the host's /dev/null, verified to be one */
    int *source; /* detached clone of each bind mount's source, -1 for others; spec->n_mounts */
    const struct userns *users;
};

/** mounts_new_volume() - a detached mount of the file system of @type on @device. @options: as for mount(8).
 * Blocks while a file server does not respond. Return: the descriptor; SW_E_INVALID; -errno. */
[[nodiscard]] int mounts_new_volume(const char *type, const char *device, const char *options,
                                    struct sw_err *err);

/**
 * mounts_open_fs() - create detached mounts for the volumes that specify a file system type
 * @out: returned, also on failure; release with mounts_close_fs(). It has one descriptor per mount
 *       of @spec, and -1 for mounts of other kinds.
 *
 * The shim calls this before it creates the container's first process, so that a file server is
 * reached through the node's network. An unresponsive server blocks the call until the kernel gives
 * up or the shim is killed.
 *
 * Return: 0 or a negative code.
 * syscalls: fsopen, fsconfig, fsmount
 */
[[nodiscard]] int mounts_open_fs(const Swarm__V1__ShimSpec *spec, int **out, struct sw_err *err);
void mounts_close_fs(const Swarm__V1__ShimSpec *spec, int *fds);

/**
 * mounts_build() - all but pivot_root
 * @cg: the container's cgroup, for /sys/fs/cgroup
 * @fs: the result of mounts_open_fs()
 * @users: borrowed by @m; userns_create_as_root() has been called
 * @m:  filled on success; the descriptors close with the process
 *
 * Called in the container's first process, in its namespaces. syscalls: mount, fsopen, fsconfig,
 * fsmount, open_tree, move_mount, mount_setattr, mknodat
 * Return: 0; SW_E_INVALID in Docker's words; -errno.
 */
[[nodiscard]] int mounts_build(const Swarm__V1__ShimSpec *spec, const struct cgroup *cg,
                               const int *fs, const struct userns *users, struct mounts *m,
                               struct sw_err *err);

/** mounts_add_variables() - append the in-memory files that are environment variables to @spec->env.
 * Call it in a child of the shim. Nothing is freed, because execve(2) or exit follows. */
[[nodiscard]] int mounts_add_variables(Swarm__V1__ShimSpec *spec, struct sw_err *err);

/** mounts_console() - put a terminal at /dev/console. @slave: descriptor of it. */
[[nodiscard]] int mounts_console(const struct mounts *m, int slave, struct sw_err *err);

/** mounts_sysctl() - write a namespaced kernel parameter, through the verified procfs only. */
[[nodiscard]] int mounts_sysctl(const struct mounts *m, const char *key, const char *value,
                                struct sw_err *err);

/** mounts_pivot() - hide and protect kernel paths, make the root read-only when asked, enter it. */
[[nodiscard]] int mounts_pivot(const Swarm__V1__ShimSpec *spec, struct mounts *m,
                               struct sw_err *err);

/* The paths that are masked and read-only unless the specification lists others. NULL-terminated. */
extern const char *const mounts_default_masked[];
extern const char *const mounts_default_readonly[];

/** mounts_resolve_subpath() - open @subpath below the directory @volume. Symbolic links are followed
 * if they are relative and stay inside, but never in the volume of a Compose project.
 * Return: an O_PATH descriptor; SW_E_NOT_FOUND; SW_E_INVALID if the path breaks these rules; -errno. */
[[nodiscard]] int mounts_resolve_subpath(int volume, const char *subpath, struct sw_err *err);

/* ---- for mounts_*.c only ---- */
struct mounts_opt {
    const char *key;
    const char *value; /* NULL: a flag */
};
/** mounts_new_fs() - a detached new file system. @opts ends with a NULL key. Return: fd, -errno. */
[[nodiscard]] int mounts_new_fs(const char *type, const struct mounts_opt *opts, unsigned attrs);
/** mounts_attach() - move the detached mount @fd onto @target. Return: 0 or -errno. */
[[nodiscard]] int mounts_attach(int fd, int target);
/** mounts_clone() - a detached bind mount of what @fd is. Return: fd, -errno. */
[[nodiscard]] int mounts_clone(int fd, bool recursive);
[[nodiscard]] int mounts_set_attr(int fd, bool recursive, uint64_t set, uint64_t propagation);
/** mounts_open_files() - set m->source for the in-memory files. Call it after mount propagation to
 * the host is turned off and before the root is mounted over the bundle. */
[[nodiscard]] int mounts_open_files(const Swarm__V1__ShimSpec *spec, struct mounts *m,
                                    struct sw_err *err);
/** mounts_open_images() - like mounts_open_files(), for mounts of type image. */
[[nodiscard]] int mounts_open_images(const Swarm__V1__ShimSpec *spec, struct mounts *m,
                                     struct sw_err *err);
/** mounts_open_subpaths() - replace m->source of each mount that has a subpath with a mount of that
 * path, or with -1 if an optional one is missing. Call it like mounts_open_files(). */
[[nodiscard]] int mounts_open_subpaths(const Swarm__V1__ShimSpec *spec, struct mounts *m,
                                       struct sw_err *err);
/**
 * mounts_share() - get the file system that the running containers with the same @lock_path use
 * @scratch: an existing directory, which is mounted over in a private namespace
 * @fs:      a new detached mount, borrowed; it becomes the shared one if there is none yet
 *
 * Only the shim may call this. The file system exists as long as a process that called it.
 * Return: a detached mount; -errno.
 * syscalls: flock, unshare, setns, pivot_root, chroot
 */
[[nodiscard]] int mounts_share(const char *lock_path, const char *scratch, int fs,
                               struct sw_err *err);
[[nodiscard]] int mounts_defaults(const Swarm__V1__ShimSpec *spec, const struct cgroup *cg,
                                  struct mounts *m, struct sw_err *err);
[[nodiscard]] int mounts_protect(const Swarm__V1__ShimSpec *spec, const struct mounts *m,
                                 struct sw_err *err);
[[nodiscard]] int mounts_devices(const Swarm__V1__ShimSpec *spec, const struct mounts *m,
                                 struct sw_err *err);
/** mounts_taken() - does the specification itself mount something at @target? */
bool mounts_taken(const Swarm__V1__ShimSpec *spec, const char *target);
/** mounts_copy_up() - copy the contents of the directory @from into the volume @to, completely or not
 * at all. Does nothing if @to is not empty or is on a read-only file system. An interrupted copy is
 * first discarded or finished, also if @from is negative. Return: 0 or -errno. */
[[nodiscard]] int mounts_copy_up(int from, int to, struct sw_err *err);
/** mounts_fill() - call mounts_copy_up() for the image's directory at @target, which may be missing. Call
 * it before anything is mounted below @root that could hide that directory. */
[[nodiscard]] int mounts_fill(int root, const char *target, int to, struct sw_err *err);

#endif
