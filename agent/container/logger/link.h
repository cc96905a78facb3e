/* SPDX-License-Identifier: Apache-2.0
 * link.h - a connection to a log server.
 *
 * The functions block, but for at most LINK_WAIT_MS without progress. They return SW_E_CANCELED as
 * soon as the program has to exit. */
#ifndef SWARM_AGENT_CONTAINER_LOGGER_LINK_H
#define SWARM_AGENT_CONTAINER_LOGGER_LINK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "common/rules/log_driver.h"

#define LINK_WAIT_MS 10000

struct tls;

struct link_tls { /* paths, borrowed; "" if not set */
    const char *ca, *cert, *key;
    bool skip_verify;
};

struct link {
    struct sw_log_address to;
    struct link_tls files;
    int stop;       /* descriptor whose end of file tells the program to exit */
    int fd;         /* -1 if not connected */
    bool datagrams; /* each link_send() sends one datagram */
    struct tls *tls;
};

/** link_init() - initialize @l without connecting. @to is copied. */
void link_init(struct link *l, const struct sw_log_address *to, const struct link_tls *files,
               int stop);
/** link_open() - connect, unless there is a connection that the server has not closed.
 *
 * Return: 0; SW_E_CANCELED; SW_E_UNAVAILABLE if the name lookup or TLS fails; -errno. */
[[nodiscard]] int link_open(struct link *l, struct sw_err *err);
void link_close(struct link *l);
/** link_send() - send all @n bytes.
 *
 * Return: 0; SW_E_CANCELED; -EMSGSIZE if they do not fit in a datagram; -errno. */
[[nodiscard]] int link_send(struct link *l, const void *p, size_t n, struct sw_err *err);
/** link_receive() - wait for data and read up to @size bytes.
 *
 * Return: the number of bytes; SW_E_CANCELED; -ECONNRESET at end of file; -errno. */
[[nodiscard]] long link_receive(struct link *l, void *p, size_t size, struct sw_err *err);
/** link_pause() - sleep for @ms. Return: 0; SW_E_CANCELED. */
[[nodiscard]] int link_pause(const struct link *l, uint64_t ms);
/** link_socket_path() - the server's Unix socket, borrowed; NULL if it is on the network. */
const char *link_socket_path(const struct link *l);
/** link_name() - format the address for log messages, such as "udp://logs:514". */
void link_name(const struct link *l, char *out, size_t size);

#endif
