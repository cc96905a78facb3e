/* SPDX-License-Identifier: Apache-2.0
 * hijack.h - a connection that the daemon hands to a process: exec, attach. Either direction ends by
 * itself, whichever way it takes. */
#ifndef SWARM_CLI_CLIENT_HIJACK_H
#define SWARM_CLI_CLIENT_HIJACK_H

#include "cli/client/client.h"

struct hijack; /* opaque */

/** hijack_dial() - a connection with nothing sent on it yet. */
int hijack_dial(struct hijack **out, struct client *c, struct sw_err *err);
/** hijack_open() - POST @path with @body (NULL: none) over a connection of its own
 * @c: says which daemon; free for other requests meanwhile. Return: as client_call(). */
int hijack_open(struct hijack **out, struct client *c, const char *path, const json_t *body,
                struct sw_err *err);
/** hijack_upgrade() - the same for another protocol. @headers: lines that end in CR LF, "Upgrade"
 * among them. */
int hijack_upgrade(struct hijack **out, struct client *c, const char *path, const char *headers,
                   const json_t *body, struct sw_err *err);
void hijack_close(struct hijack *h);
int hijack_fd(const struct hijack *h); /* for poll(2) */
/** hijack_send() - Return: bytes taken, 0: none at the moment; < 0: the daemon went away. */
ssize_t hijack_send(struct hijack *h, const void *p, size_t n);
void hijack_send_end(struct hijack *h); /* end of input; it goes on receiving */
/** hijack_receive() - Return: bytes; 0: the end; -EAGAIN: none at the moment. */
ssize_t hijack_receive(struct hijack *h, void *p, size_t n);

#endif
