/* SPDX-License-Identifier: Apache-2.0
 * control_socket.h - a private temporary directory for the control socket of an ssh master.
 *
 * The directory is also removed if SIGHUP, SIGINT, SIGPIPE or SIGTERM ends the process. */
#ifndef SWARM_CLI_PROVISION_CONTROL_SOCKET_H
#define SWARM_CLI_PROVISION_CONTROL_SOCKET_H

#include "common/base/err.h"

struct control_socket; /* opaque */

/** control_socket_new() - create the directory, and install a handler for each of those signals
 * that has its default action.
 * @out: returned; release with control_socket_free()
 * Return: 0; -errno. */
[[nodiscard]] int control_socket_new(struct control_socket **out, struct sw_err *err);

/** control_socket_path() - where ssh is to create the socket. Borrowed from @s. */
const char *control_socket_path(const struct control_socket *s);

/** control_socket_free() - remove the socket and the directory. @s may be NULL. */
void control_socket_free(struct control_socket *s);
/** control_socket_forget_all() - after fork(2): a signal to the child does not remove the parent's sockets, and the
 * child must not free them. */
void control_socket_forget_all(void);

#endif
