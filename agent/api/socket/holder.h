/* SPDX-License-Identifier: Apache-2.0
 * holder.h - open the API's Unix sockets, and keep them open from one swarmd to the next.
 *
 * A bind mount refers to the inode of a socket file, so a container loses the API if swarmd binds a
 * new socket. swarm-socket therefore holds the listening sockets while no swarmd runs. Everything
 * here runs on the loop thread, and the caller must hold the lock of the state directory. */
#ifndef SWARM_AGENT_API_SOCKET_HOLDER_H
#define SWARM_AGENT_API_SOCKET_HOLDER_H

#include <stdbool.h>
#include <sys/types.h>

#include "common/base/err.h"

struct socket_holder; /* opaque */

struct socket_holder_options { /* all borrowed; they must outlive the holder */
    struct uv_loop_s *loop;
    const char *libexec_dir; /* contains swarm-socket */
    const char *run_dir;
    void (*on_started)(void *arg, int pid); /* a swarm-socket process was started */
    void *arg;
};

/**
 * socket_holder_new() - take over the sockets of the previous swarmd, if there are any
 *
 * Call it early: from now on, clients wait for this process however long its start takes. Blocks
 * until swarm-socket answers, for at most five seconds.
 *
 * Return: release with socket_holder_free()
 */
struct socket_holder *socket_holder_new(const struct socket_holder_options *o);

/**
 * socket_holder_listen() - the previous swarmd's socket at @path, or else a new one
 * @gid: the group of the file, whose mode is 0660
 *
 * Return: a listening descriptor, which the caller closes without removing the file; -EADDRINUSE if
 * another process listens there; -errno.
 */
[[nodiscard]] int socket_holder_listen(struct socket_holder *h, const char *path, gid_t gid,
                                       struct sw_err *err);

/** socket_holder_start() - replace the previous swarm-socket with one that holds the sockets of
 * socket_holder_listen(), and remove the sockets that were not asked for. A failure is logged. */
void socket_holder_start(struct socket_holder *h);

/** socket_holder_path() - the path of the @i-th socket, counted from 0, or NULL. Borrowed from @h. */
const char *socket_holder_path(const struct socket_holder *h, size_t i);

/** socket_holder_free() - for a swarmd that is about to exit. The sockets stay open in swarm-socket.
 * If that is not running, the files are removed. NULL is legal. */
void socket_holder_free(struct socket_holder *h);

/** socket_holder_find() - the process ID of the swarm-socket that the previous swarmd has left, or 0. That
 * process keeps its sockets. Blocks like socket_holder_new(). */
[[nodiscard]] pid_t socket_holder_find(const char *run_dir);

/** socket_holder_stop() - remove the sockets of a swarmd that has exited, which makes its
 * swarm-socket exit. Blocks like socket_holder_new(). */
void socket_holder_stop(const char *run_dir);

#endif
