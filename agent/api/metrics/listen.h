/* SPDX-License-Identifier: Apache-2.0
 * listen.h - the listening socket for metrics-addr. */
#ifndef SWARM_AGENT_API_METRICS_LISTEN_H
#define SWARM_AGENT_API_METRICS_LISTEN_H

#include "common/base/err.h"

/**
 * metrics_listen() - open a non-blocking listening TCP socket; any thread
 * @address: a result of metrics_address_parse()
 *
 * As in dockerd, a wildcard address of either family accepts both IPv4 and IPv6. On a kernel without
 * IPv6 it accepts IPv4.
 *
 * Return: the descriptor, which the caller closes; SW_E_INVALID; -errno, such as -EADDRINUSE.
 */
[[nodiscard]] int metrics_listen(const char *address, struct sw_err *err);

#endif
