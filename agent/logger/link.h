/* SPDX-License-Identifier: Apache-2.0
 * link.h - a connection to a log server. Everything waits, but for no longer than LINK_WAIT_MS without
 * progress, and not when the program shall end: that is SW_E_CANCELED. */
#ifndef SWARM_AGENT_LOGGER_LINK_H
#define SWARM_AGENT_LOGGER_LINK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "common/rules/log_driver.h"

#define LINK_WAIT_MS 10000

struct tls;

struct link_tls { /* borrowed; "": none */
    const char *ca, *cert, *key;
    bool skip_verify;
};

struct link {
    struct sw_log_address to;
    struct link_tls files;
    int stop;       /* descriptor; the program shall end when it is at its end */
    int fd;         /* -1: there is no connection */
    bool datagrams; /* each link_send() is one */
    struct tls *tls;
};

/** link_init() - @to: copied; nothing is connected yet. */
void link_init(struct link *l, const struct sw_log_address *to, const struct link_tls *files,
               int stop);
/** link_open() - when there is no connection, or the server has closed it. Return: 0; SW_E_CANCELED;
 * -errno; SW_E_UNAVAILABLE in words. */
int link_open(struct link *l, struct sw_err *err);
void link_close(struct link *l);
/** link_send() - all of it. Return: 0; SW_E_CANCELED; -EMSGSIZE: no datagram has so much room; -errno. */
int link_send(struct link *l, const void *p, size_t n, struct sw_err *err);
/** link_receive() - what there is. Return: bytes; < 0 as above, -ECONNRESET at the end. */
long link_receive(struct link *l, void *p, size_t size, struct sw_err *err);
/** link_pause() - Return: 0 after @ms; SW_E_CANCELED. */
int link_pause(const struct link *l, uint64_t ms);
/** link_socket_path() - Return: the server's Unix socket, borrowed; NULL: it is on the network. */
const char *link_socket_path(const struct link *l);
/** link_name() - "udp://logs:514", for people. */
void link_name(const struct link *l, char *out, size_t size);

#endif
