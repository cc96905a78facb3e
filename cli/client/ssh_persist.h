/* SPDX-License-Identifier: Apache-2.0
 * ssh_persist.h - the control masters that outlive a command, so that the next one need not log in.
 *
 * Each master has a socket with a random name, in a directory that only the user can enter. Once it
 * has worked, it gets a symbolic link, whose name is a hash of all that selects the server and the
 * credentials. Concurrent commands therefore need no lock, and a master is retired by removing its
 * link: its sessions continue, and it exits when it has been idle for SSH_PERSIST_S.
 *
 * sshd checks the key and sets the groups only at the login. So "dial-stdio" begins each session
 * with a digest of the account, and the link holds the first one after the socket's path. If a later
 * one differs, the client logs in again. */
#ifndef SWARM_CLI_CLIENT_SSH_PERSIST_H
#define SWARM_CLI_CLIENT_SSH_PERSIST_H

#include <stddef.h>

#include "common/base/buf.h"

#define SSH_PERSIST_S "300"

struct ssh_account {
    char digest[32 + 1]; /* hexadecimal; "" if the server has sent none */
};

/** ssh_persist_print_account() - on the server, append the line with the digest of this user's account. */
void ssh_persist_print_account(struct sw_buf *out);
/** ssh_persist_parse_account() - Return: the digest in that line, if the @len bytes of @text end with it. */
struct ssh_account ssh_persist_parse_account(const char *text, size_t len);

/** ssh_persist_home() - the directory that "~" means to ssh, which ignores $HOME. Borrowed. */
const char *ssh_persist_home(void);
/** ssh_persist_link() - the path of the link for a login. Also removes all outdated links.
 * @config:  the output of "ssh -G"
 * @command: the remote command
 * Return: release with sw_free(); NULL if the user has no private directory. */
char *ssh_persist_link(const char *config, const char *command);
/** ssh_persist_find() - Return: the socket at @link; NULL if there is none. Release with sw_free(). */
char *ssh_persist_find(const char *link);
/** ssh_persist_new_socket() - Return: the path for a new master. Release with sw_free(). */
char *ssh_persist_new_socket(const char *link);
/** ssh_persist_add() - offer @socket to later commands.
 * Return: false if another one was first, or @account has no digest. */
bool ssh_persist_add(const char *link, const char *socket, const struct ssh_account *account);
/** ssh_persist_is_current() - whether @link is still as ssh_persist_add() would create it now. */
bool ssh_persist_is_current(const char *link, const char *socket,
                            const struct ssh_account *account);
/** ssh_persist_remove() - remove @link, unless it already leads to another master than @socket. */
void ssh_persist_remove(const char *link, const char *socket);

#endif
