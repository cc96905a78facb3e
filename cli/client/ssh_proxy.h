/* SPDX-License-Identifier: Apache-2.0
 * ssh_proxy.h - a child process that offers a remote daemon on a local unix socket, over one SSH
 * login.
 *
 * The proxy logs in at the first connection, and again at the next one if the login has failed or
 * was lost. It accepts only connections from this process (on macOS, from this user). When this
 * process ends, even by SIGKILL, the proxy stops ssh and removes its files. Only a control master of
 * ssh_persist.h remains. */
#ifndef SWARM_CLI_CLIENT_SSH_PROXY_H
#define SWARM_CLI_CLIENT_SSH_PROXY_H

#include <stdbool.h>

#include "cli/client/ssh.h"
#include "common/base/err.h"

#define SSH_PROXY_CONNECTED (-2)
#define SSH_PROXY_SILENT    (-3)

struct ssh_proxy; /* opaque */

/**
 * ssh_proxy_new() - start the proxy. It forks, so no other thread may hold a lock except malloc's.
 * @out:         returned; release with ssh_proxy_unref()
 * @destination: copied; "[user@]host[:port]"
 * @command:     copied; the remote command that runs "system dial-stdio"
 * @policy:      copied
 *
 * Return: 0; as ssh_add_destination(); -errno.
 */
[[nodiscard]] int ssh_proxy_new(struct ssh_proxy **out, const char *destination,
                                const char *command, const struct ssh_policy *policy,
                                struct sw_err *err);
/** ssh_proxy_ref() - take a reference, on any thread. Return: @p, which may be NULL. */
struct ssh_proxy *ssh_proxy_ref(struct ssh_proxy *p);
/** ssh_proxy_unref() - drop a reference. The last one waits for the proxy to exit. NULL is legal. */
void ssh_proxy_unref(struct ssh_proxy *p);

/** ssh_proxy_socket() - the path of the socket, or its name if @abstract is set. Borrowed. */
const char *ssh_proxy_socket(const struct ssh_proxy *p, bool *abstract);

/** ssh_proxy_is_logged_in() - false before and during a login, and after it has ended. */
bool ssh_proxy_is_logged_in(const struct ssh_proxy *p);

/** ssh_proxy_set_interactive() - wait longer for a silent server from now on, because the connection
 * carries a session that cannot be resumed. NULL is legal. */
void ssh_proxy_set_interactive(struct ssh_proxy *p);

/** ssh_proxy_status() - find out why a connection was closed. Waits up to two seconds.
 * Return: ssh's exit status; SSH_PROXY_CONNECTED if the login still works; SSH_PROXY_SILENT if
 * the server has stopped answering; otherwise < 0. */
int ssh_proxy_status(const struct ssh_proxy *p);

#endif
