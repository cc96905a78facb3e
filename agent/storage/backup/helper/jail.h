/* SPDX-License-Identifier: Apache-2.0
 * jail.h - confine restic, which parses the responses of a remote server.
 *
 * It gets a root directory of its own, with the system's programs and libraries read-only, its cache,
 * and the repository if that is a directory. It has no capabilities, a seccomp filter, a memory limit
 * and an environment that is built from the key alone.
 *
 * To save or restore files it also gets those, and the capabilities to read them or to create them with any
 * owner. It can neither follow their symbolic links nor open their devices. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_JAIL_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_JAIL_H

#include <sys/types.h>

#include "agent/storage/backup/helper/operation.h"

/* Not nobody, as whom other helpers run: they could read the credentials from restic's environment.
 * Debian and systemd leave this ID unassigned, and it lies within the range of a system container. */
#define JAIL_UID 65533

struct jail_mount {     /* borrowed */
    const char *source; /* a directory, without what is mounted in it; or a regular file */
    const char *target; /* an absolute path that the root directory does not have otherwise */
    bool no_links;      /* fail if @source has a symbolic link */
    const char *copies; /* NULL, or a list for copies_mount() */
};

struct jail_files { /* borrowed */
    const struct jail_mount *mounts;
    size_t n;
    bool writable;
};

/**
 * jail_enter() - confine the calling process, a child of @parent
 * @files: may be NULL
 *
 * Return: 0; < 0, after which the process must exit.
 * syscalls: unshare, mount, open_tree, move_mount, mount_setattr, chroot, setrlimit, setpriority
 */
[[nodiscard]] int jail_enter(const struct operation *op, const struct jail_files *files,
                             pid_t parent, struct sw_err *err);
/** jail_exec() - jail_enter(), and execute restic. @args: NULL-terminated, without the program's name.
 * Return: only on failure. The process must then exit. syscalls: execve */
[[nodiscard]] int jail_exec(const struct operation *op, const struct jail_files *files,
                            const char *const *args, pid_t parent, struct sw_err *err);
/** jail_clone_mount() - a detached mount of @m->source with the restrictions of a struct jail_mount.
 * Return: its descriptor, which the caller closes; -errno. */
[[nodiscard]] int jail_clone_mount(const struct jail_mount *m, bool writable, struct sw_err *err);

#endif
