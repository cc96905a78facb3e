/* SPDX-License-Identifier: Apache-2.0
 * check.h - one check of this node's ports 80 and 443. Blocks; any thread. */
#ifndef SWARM_AGENT_HTTPS_HEALTH_CHECK_H
#define SWARM_AGENT_HTTPS_HEALTH_CHECK_H

#include "agent/https/health/proxies.h"
#include "agent/https/health/verdict.h"
#include "swarm/v1/https_health.pb-c.h"

struct health_check {
    Swarm__V1__HttpsHealthOrder *order;
    struct health_proxy_list proxies;
    struct sw_ip advertised; /* the node's address; may be empty, or belong to a NAT gateway */
    char *conflict;          /* says which program of the node has one of the ports; or "" */
    char *tls_program;       /* the path of swarm-tls */
};

/** health_check_run() - request the path on both ports of each address that clients may use. */
struct health_result health_check_run(const struct health_check *c);

#endif
