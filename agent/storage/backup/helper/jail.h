/* SPDX-License-Identifier: Apache-2.0
 * jail.h - confine restic, which parses the responses of a remote server.
 *
 * It gets a root directory of its own, with the system's programs and libraries read-only, its cache,
 * and the repository if that is a directory. It has no capabilities, a seccomp filter, a memory limit
 * and an environment that is built from the key alone. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_JAIL_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_JAIL_H

#include <sys/types.h>

#include "agent/storage/backup/helper/operation.h"

/* Not nobody, as whom other helpers run: they could read the credentials from restic's environment.
 * Debian and systemd leave this ID unassigned, and it lies within the range of a system container. */
#define JAIL_UID 65533

/**
 * jail_enter() - confine the calling process, a child of @parent
 *
 * Return: 0; < 0, after which the process must exit.
 * syscalls: unshare, mount, chroot, setrlimit, setpriority
 */
int jail_enter(const struct operation *op, pid_t parent, struct sw_err *err);
/** jail_exec() - jail_enter(), and execute restic. @args: NULL-terminated, without the program's name.
 * Return: only on failure. The process must then exit. syscalls: execve */
int jail_exec(const struct operation *op, const char *const *args, pid_t parent,
              struct sw_err *err);

#endif
