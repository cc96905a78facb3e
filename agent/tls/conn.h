/* SPDX-License-Identifier: Apache-2.0
 * conn.h - one client's connection, from its first byte to its last.
 *
 * Who has not shown a certificate yet is given little: CONN_HANDSHAKE_MS, and a place among
 * CONN_STRANGERS_MAX, where the longest there makes room for the next. */
#ifndef SWARM_AGENT_TLS_CONN_H
#define SWARM_AGENT_TLS_CONN_H

#include <netinet/in.h>
#include <openssl/ssl.h>
#include <stdbool.h>
#include <uv.h>

#include "common/base/list.h"

#define CONN_HANDSHAKE_MS  10000
#define CONN_STRANGERS_MAX 256
#define CONN_CLIENTS_MAX   4096

struct tls_server { /* filled by main() */
    uv_loop_t *loop;
    SSL_CTX *tls;
    int control;              /* to swarmd */
    struct sw_list strangers; /* no certificate yet, or leaving; the oldest first */
    size_t n_strangers;
    size_t n_clients;
    void (*on_empty)(struct tls_server *g); /* the last connection has ended */
    uint64_t said_ms;                       /* when a refusal was last logged */
    unsigned unsaid;                        /* since then */
};

/** conn_new() - @fd: owned, non-blocking. Refusals are logged, at most one a second. */
void conn_new(struct tls_server *g, int fd, const struct sockaddr_storage *from);

#endif
