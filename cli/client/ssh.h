/* SPDX-License-Identifier: Apache-2.0
 * ssh.h - command lines for the system's ssh client. Pure. */
#ifndef SWARM_CLI_CLIENT_SSH_H
#define SWARM_CLI_CLIENT_SSH_H

#include "cli/base/mem.h"
#include "common/base/err.h"

#define SSH_SWARM_SOCKET "/run/swarm/swarm.sock" /* the API socket of a packaged swarmd */

/* For a host that is one of several (failover.h). With zeros, ssh behaves as it is configured. */
struct ssh_policy {
    unsigned connect_timeout_s; /* until the server's greeting; prompts do not count */
    bool known_host_only;       /* refuse an unknown host key, without asking */
    bool unattended; /* for an optional login: no prompt, no message and no forwarded agent */
};

/**
 * ssh_add_destination() - append the arguments that select a user, a port and a host to @argv
 * @authority: "[user@]host[:port]", with an IPv6 address in brackets
 *
 * The host comes last, after "--", so the caller adds its options before this call and the remote
 * command after it. What @authority leaves out is left to ~/.ssh/config.
 *
 * Return: 0; SW_E_INVALID for a password or an empty host.
 * Source: docker/cli cli/connhelper.
 */
[[nodiscard]] int ssh_add_destination(struct strv *argv, const char *authority, struct sw_err *err);

/** ssh_quote() - append @word to @out in single quotes, so that a POSIX shell takes it literally. */
void ssh_quote(struct sw_buf *out, const char *word);

#endif
