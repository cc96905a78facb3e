/* SPDX-License-Identifier: Apache-2.0
 * userns.h - user namespaces: root in the container is nobody on the node.
 *
 * How it works. Nothing on disk changes its owner. Layers and volumes are seen through idmapped
 * mounts (mount_setattr(2)), so containers with and without a namespace share them, and commit and
 * build find the owners that an image must have. Bind mounts are not mapped: the node's files are to
 * stay the node's.
 *
 * The sandbox is built by the node's root, as without a namespace; only what it creates belongs to
 * the container's (userns_create_as_root()). The process enters the namespace last. */
#ifndef SWARM_AGENT_SANDBOX_CORE_USERNS_H
#define SWARM_AGENT_SANDBOX_CORE_USERNS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/base/err.h"

/* The ids 0 .. @count - 1 inside are those from @uid and @gid on outside. All zero: no namespace. */
struct userns_map {
    uint32_t uid, gid, count;
};

/** userns_uid() - what @id of the container is on the node; USERNS_NO_ID when @map has too few. */
uint32_t userns_uid(const struct userns_map *map, uint32_t id);
uint32_t userns_gid(const struct userns_map *map, uint32_t id);
#define USERNS_NO_ID UINT32_MAX

struct userns {
    struct userns_map map;
    int fd;       /* -1: none; every function below then does nothing */
    int owned[3]; /* network, IPC and UTS namespaces in which its root has capabilities; -1 */
};
#define USERNS_INIT                                                                                \
    {                                                                                              \
        .fd = -1, .owned = { -1, -1, -1 }                                                          \
    }

/**
 * userns_open() - a user namespace that nobody is in yet; on any thread
 * @ns:    USERNS_INIT before; release with userns_close(), also after a failure
 * @with:  a process whose namespace is taken instead of a new one, if it has the same map; 0: none
 * @owned: of CLONE_NEWNET, CLONE_NEWIPC and CLONE_NEWUTS: these are made, too
 *
 * syscalls: clone3, unshare, setns
 * Return: 0; -errno.
 */
int userns_open(struct userns *ns, const struct userns_map *map, pid_t with, int owned,
                struct sw_err *err);
void userns_close(struct userns *ns);

/** userns_join_owned() - enter the namespaces that were made with it. Return: 0; -errno. */
int userns_join_owned(const struct userns *ns, struct sw_err *err);

/** userns_create_as_root() - what this thread creates from now on belongs to the root of @ns; it
 * keeps its capabilities. Nobody else can write through a mapped mount. Return: 0; -errno. */
int userns_create_as_root(const struct userns *ns, struct sw_err *err);

/** userns_map_mount() - through the detached mount @tree, @ns sees the owners that are on disk.
 * @name: for the message. Return: 0; SW_E_UNSUPPORTED: not on this file system; -errno. */
int userns_map_mount(const struct userns *ns, int tree, const char *name, struct sw_err *err);

/** userns_enter() - become its root, for good. The process has one thread; the signal for its
 * parent's death is lost. @fd: the namespace, or a pidfd of who is in it; -1. Return: 0; -errno. */
int userns_enter(int fd, struct sw_err *err);

#endif
