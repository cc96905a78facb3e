/* SPDX-License-Identifier: Apache-2.0
 * supervisor.h - the life of swarm-tls, which lets clients with a certificate in.
 *
 * One that ends is followed by another, after longer and longer pauses; meanwhile connections wait
 * in the listening sockets' queues. When the files have changed a new one starts, and only when it
 * could read them the old one takes no more connections; it ends with the last that it has. */
#ifndef SWARM_AGENT_TLS_SUPERVISOR_H
#define SWARM_AGENT_TLS_SUPERVISOR_H

#include <stddef.h>

#include "common/base/err.h"

struct tls_supervisor; /* opaque */
struct uv_loop_s;

struct tls_supervisor_options {
    struct uv_loop_s *loop; /* borrowed */
    const char *program;    /* copied */
    const char *ca;         /* this and all below: borrowed */
    const char *cert;
    const char *key;
    const char *log_level;
    /** on_client() - @fd: the bytes of a client that has shown its certificate; owned, a Unix
     * stream socket. */
    void (*on_client)(void *arg, int fd);
    void *arg;
};

/**
 * tls_supervisor_start() - waits until the program has read its files
 * @out:     returned; release with tls_supervisor_stop()
 * @sockets: listening, non-blocking; owned also on failure
 * @n:       1 .. TLS_SOCKETS_MAX
 *
 * Return: 0; SW_E_INVALID: with a file, in words; -errno.
 */
int tls_supervisor_start(struct tls_supervisor **out, const struct tls_supervisor_options *o,
                         const int *sockets, size_t n, struct sw_err *err);
/** tls_supervisor_renew() - read the files again, now. What is wrong with them is logged. */
void tls_supervisor_renew(struct tls_supervisor *d);
/** tls_supervisor_stop() - ends the program and all connections through it. */
void tls_supervisor_stop(struct tls_supervisor *d);

#endif
