/* SPDX-License-Identifier: Apache-2.0
 * redirect.h - make the health check fail on this node, which keeps serving. Blocks; any thread. */
#ifndef SWARM_AGENT_HTTPS_HEALTH_REDIRECT_H
#define SWARM_AGENT_HTTPS_HEALTH_REDIRECT_H

#include "agent/https/health/proxies.h"
#include "common/base/err.h"
#include "swarm/v1/https_health.pb-c.h"

/** health_redirect_start() - send new connections for the ports of @order to the drain ports of the
 * first of @proxies that accepts one. If there is none, the routing mesh gets them again.
 * Return: 0; SW_E_UNAVAILABLE if there is none; an error of nftables. */
[[nodiscard]] int health_redirect_start(const Swarm__V1__HttpsHealthOrder *order,
                                        const struct health_proxy_list *proxies,
                                        struct sw_err *err);
/** health_redirect_stop() - give them to the routing mesh again. */
void health_redirect_stop(void);

#endif
