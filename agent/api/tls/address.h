/* SPDX-License-Identifier: Apache-2.0
 * address.h - parse an API address given by --host. Pure. */
#ifndef SWARM_AGENT_API_TLS_ADDRESS_H
#define SWARM_AGENT_API_TLS_ADDRESS_H

#include <stdbool.h>

#include "common/base/err.h"
#include "common/io/hostport.h"

struct host_address {
    const char *path;      /* the path of unix://PATH, borrowed; NULL for TCP */
    struct sw_hostport at; /* numeric; an empty host means all addresses */
};

/**
 * host_address_parse() - parse "tcp://10.0.0.1:2376", "tcp://:2376", "tcp://localhost" or
 * "unix:///PATH"
 * @tls: clients must present a certificate; the default port is then 2376 instead of 2375
 *
 * Return: 0; SW_E_INVALID, also for a non-loopback TCP address without @tls.
 */
[[nodiscard]] int host_address_parse(const char *text, bool tls, struct host_address *out,
                                     struct sw_err *err);

#endif
