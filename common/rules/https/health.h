/* SPDX-License-Identifier: Apache-2.0
 * health.h - the built-in path of the HTTPS proxy, which nodes and load balancers request. */
#ifndef SWARM_COMMON_RULES_HTTPS_HEALTH_H
#define SWARM_COMMON_RULES_HTTPS_HEALTH_H

#include <stddef.h>

#include "common/base/ip.h"

#define SW_HEALTH_PATH   "/.well-known/swarm/health"
#define SW_HEALTH_HEADER "swarm-health" /* of the response: "serving" or "draining" */

/* A proxy cannot see through which node a connection has come. A node that drains therefore forwards
 * its ports 80 and 443 to these ports of a proxy, on which only the answer of the path differs. */
#define SW_HTTP_DRAIN_PORT  81
#define SW_HTTPS_DRAIN_PORT 444

#define SW_HEALTH_TLS_REFUSED                                                                      \
    3 /* the exit status of "swarm-tls --request" after a failed handshake */

/* How long the path fails before a node that shuts down stops its containers. */
#define SW_SHUTDOWN_DELAY_DEFAULT_S 10
#define SW_SHUTDOWN_DELAY_MAX_S     80

/** sw_https_uses_address() - true if ports 80 and 443 are published on @ip, given the @n entries of
 * HttpsSettings.host_ips. */
bool sw_https_uses_address(char *const *host_ips, size_t n, struct sw_ip ip);

#endif
