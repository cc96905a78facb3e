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

struct tls_door; /* opaque */
struct uv_loop_s;

struct tls_door_options {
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
 * tls_door_open() - waits until the program has read its files
 * @out:     returned; release with tls_door_close()
 * @sockets: listening, non-blocking; owned also on failure
 * @n:       1 .. TLS_SOCKETS_MAX
 *
 * Return: 0; SW_E_INVALID: with a file, in words; -errno.
 */
int tls_door_open(struct tls_door **out, const struct tls_door_options *o, const int *sockets,
                  size_t n, struct sw_err *err);
/** tls_door_renew() - read the files again, now. What is wrong with them is logged. */
void tls_door_renew(struct tls_door *d);
/** tls_door_close() - ends the program and all connections through it. */
void tls_door_close(struct tls_door *d);

#endif
