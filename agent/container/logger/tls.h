/* SPDX-License-Identifier: Apache-2.0
 * tls.h - a TLS client connection through libcurl.
 *
 * libcurl depends on two dozen libraries of several megabytes in total, so it is loaded only by the
 * first tls_open(). */
#ifndef SWARM_AGENT_CONTAINER_LOGGER_TLS_H
#define SWARM_AGENT_CONTAINER_LOGGER_TLS_H

#include <stddef.h>
#include <sys/types.h>

#include "common/base/err.h"

struct link_tls;
struct tls; /* opaque */

/** tls_open() - connect and verify the server's certificate. Release @out with tls_close().
 *
 * Return: 0; SW_E_UNAVAILABLE with libcurl's message; SW_E_UNSUPPORTED if libcurl cannot be
 * loaded; -ENOMEM. */
int tls_open(struct tls **out, const char *host, const char *port, const struct link_tls *files,
             struct sw_err *err);
void tls_close(struct tls *t);
/** tls_fd() - the socket, for poll(2); borrowed. */
int tls_fd(const struct tls *t);
/** tls_send(), tls_receive() - like non-blocking send(2) and recv(2). */
ssize_t tls_send(struct tls *t, const void *p, size_t n);
ssize_t tls_receive(struct tls *t, void *p, size_t size);

#endif
