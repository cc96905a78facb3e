/* SPDX-License-Identifier: Apache-2.0
 * userns.h - user namespaces, which make the container's root an unprivileged user on the node.
 *
 * How it works. No file on disk changes its owner. Layers and volumes are accessed through idmapped
 * mounts (mount_setattr(2)), so containers with and without a user namespace can share them, and
 * commit and build see the owners that belong in an image. Bind mounts are not mapped, because that
 * would give the container's root access to the node's files.
 *
 * The node's root builds the sandbox, as it does without a user namespace, but the files it creates
 * belong to the container's root (userns_create_as_root()). The process enters the namespace
 * last. */
#ifndef SWARM_AGENT_SANDBOX_CORE_USERNS_H
#define SWARM_AGENT_SANDBOX_CORE_USERNS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/base/err.h"

/* IDs 0 .. @count - 1 in the container map to IDs from @uid and @gid on the node. All zero: no user
 * namespace. */
struct userns_map {
    uint32_t uid, gid, count;
};

/** userns_uid() - translate the container's @id to the node's; USERNS_NO_ID if it is not mapped. */
uint32_t userns_uid(const struct userns_map *map, uint32_t id);
uint32_t userns_gid(const struct userns_map *map, uint32_t id);
#define USERNS_NO_ID UINT32_MAX

struct userns {
    struct userns_map map;
    int fd;       /* -1: none; the functions below then do nothing */
    int owned[3]; /* the network, IPC and UTS namespaces that it owns; -1: none */
};
#define USERNS_INIT                                                                                \
    {                                                                                              \
        .fd = -1, .owned = { -1, -1, -1 }                                                          \
    }

/**
 * userns_open() - create a user namespace without entering it; may be called on any thread
 * @ns:    initialized to USERNS_INIT; release with userns_close(), also after a failure
 * @with:  a process whose user namespace is reused if it has the same mapping; 0 for none
 * @owned: which of CLONE_NEWNET, CLONE_NEWIPC and CLONE_NEWUTS to create, owned by the user
 *         namespace so that its root has capabilities in them
 *
 * syscalls: clone3, unshare, setns
 * Return: 0 or -errno.
 */
[[nodiscard]] int userns_open(struct userns *ns, const struct userns_map *map, pid_t with,
                              int owned, struct sw_err *err);
void userns_close(struct userns *ns);

/** userns_join_owned() - enter the namespaces in ns->owned. Return: 0 or -errno. */
[[nodiscard]] int userns_join_owned(const struct userns *ns, struct sw_err *err);

/** userns_create_as_root() - make the root of @ns the owner of the files that this thread creates
 * from now on. The thread keeps its capabilities. The kernel refuses to create files through an
 * idmapped mount for an unmapped user. Return: 0 or -errno. */
[[nodiscard]] int userns_create_as_root(const struct userns *ns, struct sw_err *err);

/** userns_map_mount() - idmap the detached mount @tree, so that @ns sees the owners that are on
 * disk. @name is for the error message. Return: 0; SW_E_UNSUPPORTED if the file system cannot be
 * idmapped; -errno. */
[[nodiscard]] int userns_map_mount(const struct userns *ns, int tree, const char *name,
                                   struct sw_err *err);

/** userns_enter() - permanently become root in a user namespace. @fd is the namespace, a pidfd of a
 * process in it, or -1 to do nothing. The process must be single-threaded, and it loses its
 * PR_SET_PDEATHSIG. Return: 0 or -errno. */
[[nodiscard]] int userns_enter(int fd, struct sw_err *err);

#endif
