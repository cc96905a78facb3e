/* SPDX-License-Identifier: Apache-2.0
 * ssh_masters.h - the SSH control masters of this process, so that API requests and installation
 * steps on the same machine share one login. Main thread only. */
#ifndef SWARM_CLI_CLIENT_SSH_MASTERS_H
#define SWARM_CLI_CLIENT_SSH_MASTERS_H

/** ssh_masters_add() - record that the master for @destination, "[user@]host[:port]", has or will
 * have its control socket at @path. Both are copied. */
void ssh_masters_add(const char *destination, const char *path);
/** ssh_masters_remove() - forget @path, if it is recorded. */
void ssh_masters_remove(const char *path);
/** ssh_masters_find() - Return: a control socket for @destination that exists now, borrowed until it
 * is removed; NULL if there is none. */
const char *ssh_masters_find(const char *destination);

#endif
