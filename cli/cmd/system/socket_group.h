/* SPDX-License-Identifier: Apache-2.0
 * socket_group.h - lets "system dial-stdio" use a group that the user got after the SSH login.
 *
 * The sessions of an SSH connection have the groups that the user had at its login, and
 * "swarm init USER@HOST" adds the user to the group of the API socket later. */
#ifndef SWARM_CLI_CMD_SYSTEM_SOCKET_GROUP_H
#define SWARM_CLI_CMD_SYSTEM_SOCKET_GROUP_H

/**
 * socket_group_exec_dial() - replace this process with "system dial-stdio" under sg(1)
 * @path: borrowed; the daemon's unix socket
 *
 * Does that only if this process may not connect to @path, and the group database lists the user as
 * a member of its group. Otherwise, or if sg is not installed, it returns.
 */
void socket_group_exec_dial(const char *path);

#endif
