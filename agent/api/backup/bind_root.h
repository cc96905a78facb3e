/* SPDX-License-Identifier: Apache-2.0
 * bind_root.h - resolve the symbolic links in the source of a bind mount, once for each capture.
 *
 * A container that has a parent directory can replace the source by a link to any directory of the host.
 * The operator's links are told apart by where they lead. Readers then follow no link in the result. */
#ifndef SWARM_AGENT_API_BACKUP_BIND_ROOT_H
#define SWARM_AGENT_API_BACKUP_BIND_ROOT_H

#include <stddef.h>

#include "common/base/err.h"

struct bind_user { /* a running container that has the mount */
    int pid;
    char *target;
};

struct bind_root { /* all owned */
    char *path;    /* as in the specification */
    char *state_dir;
    struct bind_user *users;
    size_t n_users;
};

/** bind_root_new() - the strings are copied. Release with bind_root_free(). */
struct bind_root *bind_root_new(const char *path, const char *state_dir);
void bind_root_free(struct bind_root *r);
/** bind_root_add_user() - the process @pid has the mount at @target, which is copied. */
void bind_root_add_user(struct bind_root *r, int pid, const char *target);

/** bind_root_resolve() - the path without links. Blocks. @out: returned; release with sw_free().
 * Return: 0; -errno; SW_E_PRECONDITION if a link leads to a path of the system, to the state directory, or to
 * a directory that none of the users has mounted. syscalls: openat2 */
[[nodiscard]] int bind_root_resolve(const struct bind_root *r, char **out, struct sw_err *err);

#endif
