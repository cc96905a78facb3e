/* SPDX-License-Identifier: Apache-2.0
 * hijack.h - hijacked connections: an HTTP request that turns into a raw bidirectional stream, as
 * for exec and attach.
 *
 * The sending side can be closed while the receiving side stays open, on every transport. */
#ifndef SWARM_CLI_CLIENT_HIJACK_H
#define SWARM_CLI_CLIENT_HIJACK_H

#include "cli/client/client.h"

struct hijack; /* opaque */

/**
 * hijack_dial() - connect to the daemon without sending a request.
 * @out: returned, release with hijack_close().
 */
[[nodiscard]] int hijack_dial(struct hijack **out, struct client *c, struct sw_err *err);
/**
 * hijack_open() - POST to @path on a new connection and upgrade it to the stream of a process
 * @out:  returned; release with hijack_close()
 * @c:    selects the daemon; remains usable for other requests
 * @body: may be NULL
 *
 * Return: as client_call().
 */
[[nodiscard]] int hijack_open(struct hijack **out, struct client *c, const char *path,
                              const json_t *body, struct sw_err *err);
/** hijack_upgrade() - like hijack_open(), for another protocol. @headers: header lines, each ending
 * in CR LF, including "Upgrade". */
[[nodiscard]] int hijack_upgrade(struct hijack **out, struct client *c, const char *path,
                                 const char *headers, const json_t *body, struct sw_err *err);
/** hijack_request() - like hijack_upgrade(), but leave the response to hijack_response(). */
[[nodiscard]] int hijack_request(struct hijack **out, struct client *c, const char *path,
                                 const char *headers, const json_t *body, struct sw_err *err);
#define HIJACK_PENDING 1
/** hijack_response() - read the response without blocking.
 * Return: 0 once the stream has begun; HIJACK_PENDING; the errors of client_call(). */
[[nodiscard]] int hijack_response(struct hijack *h, struct sw_err *err);
void hijack_close(struct hijack *h);
int hijack_fd(const struct hijack *h); /* for poll(2) */
/** hijack_takes_early_data() - whether the stream may begin before the response. dockerd and proxies would lose it. */
bool hijack_takes_early_data(const struct hijack *h);
/** hijack_send() - Return: the number of bytes sent; 0 if it would block; -EPIPE on errors. */
[[nodiscard]] ssize_t hijack_send(struct hijack *h, const void *p, size_t n);
void hijack_send_end(struct hijack *h); /* half-close: signal EOF but keep receiving */
/** hijack_receive() - Return: the number of bytes; 0 at EOF or on errors; -EAGAIN if it would
 * block. */
[[nodiscard]] ssize_t hijack_receive(struct hijack *h, void *p, size_t n);

#endif
