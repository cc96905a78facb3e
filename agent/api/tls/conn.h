/* SPDX-License-Identifier: Apache-2.0
 * conn.h - one TLS client connection, from accept to close.
 *
 * Unauthenticated clients get few resources. The handshake must finish within CONN_HANDSHAKE_MS,
 * and when CONN_PENDING_MAX connections are pending, a new one evicts the oldest. */
#ifndef SWARM_AGENT_API_TLS_CONN_H
#define SWARM_AGENT_API_TLS_CONN_H

#include <netinet/in.h>
#include <openssl/ssl.h>
#include <stdbool.h>
#include <uv.h>

#include "common/base/list.h"

#define CONN_HANDSHAKE_MS 10000
#define CONN_PENDING_MAX  256
#define CONN_CLIENTS_MAX  4096

struct tls_server { /* filled by main() */
    uv_loop_t *loop;
    SSL_CTX *tls;
    struct stack_st_X509 *read_only_cas; /* NULL if there are none */
    int control;                         /* control socket to swarmd */
    struct sw_list pending;              /* connections in handshake or closing, oldest first */
    size_t n_pending;
    size_t n_clients;
    void (*on_empty)(struct tls_server *g); /* the last connection has closed */
    uint64_t logged_ms;                     /* when a refusal was last logged */
    unsigned suppressed;                    /* refusals not logged since then */
};

/** conn_new() - start the handshake on the non-blocking socket @fd, and take ownership of it. At
 * most one refusal per second is logged. */
void conn_new(struct tls_server *g, int fd, const struct sockaddr_storage *from);

#endif
