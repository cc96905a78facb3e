/* SPDX-License-Identifier: Apache-2.0
 * fetch.h - one request for SW_HEALTH_PATH. The calls block for a few seconds at most; any thread. */
#ifndef SWARM_AGENT_HTTPS_HEALTH_FETCH_H
#define SWARM_AGENT_HTTPS_HEALTH_FETCH_H

#include "agent/https/health/response.h"
#include "common/base/ip.h"

struct health_target {
    struct sw_ip ip;
    uint16_t port;
    bool is_task; /* @ip is on the ingress network; otherwise it is an address of this node */
};

/** health_fetch() - request the path, with TLS if @tls_program, the path of swarm-tls, is not NULL.
 * Return: as health_response_parse(); SW_E_DEADLINE; SW_E_INTERNAL if the request could not be made,
 * which says nothing about the target; the -errno of the connection. */
[[nodiscard]] int health_fetch(struct health_target to, const char *tls_program,
                               struct sw_err *err);
/** health_connect() - only connect, with a shorter timeout. Return: 0, or an error as above. */
[[nodiscard]] int health_connect(struct health_target to, struct sw_err *err);

#endif
