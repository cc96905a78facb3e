/* SPDX-License-Identifier: Apache-2.0
 * relay.h - copy data between a TLS client and swarmd. Each direction can be closed separately.
 *
 * A direction has one buffer, and it reads only when that is empty, so a slow receiver slows down
 * the sender. */
#ifndef SWARM_AGENT_API_TLS_RELAY_H
#define SWARM_AGENT_API_TLS_RELAY_H

#include <openssl/ssl.h>
#include <stdbool.h>
#include <stddef.h>

/* The size of a full TLS record, so that no data stays buffered in OpenSSL, where poll(2) cannot
 * see it. */
#define RELAY_BUFFER_BYTES 16384

struct relay_direction {
    size_t at, len; /* the part of @data that is not written yet */
    bool ended;     /* the sender has closed this direction */
    bool end_sent;  /* the close has been passed on to the receiver */
    char data[RELAY_BUFFER_BYTES];
};

struct relay {
    SSL *client;
    int daemon;
    bool discard_input;          /* swarmd no longer reads: discard the client's data */
    bool wants_write;            /* SSL_read() has to write before it can continue */
    struct relay_direction up;   /* from the client to swarmd */
    struct relay_direction down; /* from swarmd to the client */
};

enum relay_result { RELAY_ACTIVE, RELAY_DONE, RELAY_CLIENT_GONE };

/** relay_run() - copy as much as possible without blocking. RELAY_DONE means that swarmd has closed
 * the connection and the client has been sent close_notify. */
enum relay_result relay_run(struct relay *r);
/** relay_client_events(), relay_daemon_events() - the events to pass to uv_poll_start() after
 * relay_run(), or 0 for none. UV_PRIORITIZED is used to wait only for a hangup or an error. */
int relay_client_events(const struct relay *r);
int relay_daemon_events(const struct relay *r);

#endif
