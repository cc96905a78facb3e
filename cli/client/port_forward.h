/* SPDX-License-Identifier: Apache-2.0
 * port_forward.h - relays the connections of local TCP ports through a daemon.
 *
 * Each connection is one hijacked request, with the framing of common/io/chunks.h. The calling
 * thread opens them, because that may block, and a failover over SSH has to fork. A second thread
 * relays the data of all open ones. */
#ifndef SWARM_CLI_CLIENT_PORT_FORWARD_H
#define SWARM_CLI_CLIENT_PORT_FORWARD_H

#include <stdint.h>

#include "cli/client/client.h"

/* Further ones wait in the listen queue. A manager serves 1024 connections of all its clients. */
#define PORT_FORWARD_CONNECTIONS 400
#define PORT_FORWARD_PORTS       16

struct port_forward { /* everything is borrowed */
    struct client *client;
    int listeners[PORT_FORWARD_PORTS];
    size_t n_listeners;
    /** path() - append the request path for a connection of listener @index to @out.
     * @failed: a request has just failed, so the target may have been replaced
     * Return: 0; < 0, which counts as a failure of that request. */
    int (*path)(void *arg, size_t index, bool failed, struct sw_buf *out, struct sw_err *err);
    void *arg;
    bool own_user; /* refuse the connections of other users than this one and root */
    /* NULL, or a secret first segment of the path, such as "/0a1b". A connection must begin with an
     * HTTP request that has it, and it is removed from each request. */
    const char *secret_path;
};

/** port_forward_listen() - listen on 127.0.0.1. If *@port is 0, it is set to a free port.
 * Return: the socket, which the caller closes; -errno. */
[[nodiscard]] int port_forward_listen(uint16_t *port, struct sw_err *err);

/** port_forward_run() - serve until the process is ended. While the target is absent or unreachable,
 * a new connection waits for up to a minute. Failures are printed on standard error.
 * Return: -errno. */
[[nodiscard]] int port_forward_run(const struct port_forward *o, struct sw_err *err);

#endif
