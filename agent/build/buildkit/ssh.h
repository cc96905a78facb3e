/* SPDX-License-Identifier: Apache-2.0
 * ssh.h - forward the client's SSH agent to a Unix socket, for RUN --mount=type=ssh. */
#ifndef SWARM_AGENT_BUILD_BUILDKIT_SSH_H
#define SWARM_AGENT_BUILD_BUILDKIT_SSH_H

#include "agent/build/buildkit/ask.h"

struct ssh; /* opaque */
struct files_kept;

/**
 * ssh_start() - check that the client has the agent, then listen on a socket for it
 * @kept: borrowed; provides the directory for the socket
 * @s:    borrowed until ssh_end()
 * @id:   name of the agent, usually "default"
 * @done: receives the socket's path, which is valid until ssh_end()
 *
 * After success, ssh_end() is required whatever @done reports.
 *
 * Return: 0; SW_E_UNAVAILABLE; -errno.
 */
[[nodiscard]] int ssh_start(struct ssh **out, struct files_kept *kept, struct session *s,
                            const char *id, ask_done *done, void *arg, struct sw_err *err);
void ssh_end(struct ssh *s); /* also closes all connections; accepts NULL */

#endif
