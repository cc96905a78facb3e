/* SPDX-License-Identifier: Apache-2.0
 * shutdown.h - take the node out of load balancers, while no swarmd runs. */
#ifndef SWARM_AGENT_HTTPS_HEALTH_SHUTDOWN_H
#define SWARM_AGENT_HTTPS_HEALTH_SHUTDOWN_H

#include <stdint.h>

/**
 * https_health_shutdown() - make the health check fail, and pass new connections to another node's proxy
 *
 * Blocks for some seconds if those proxies do not answer.
 * Return: the monotonic time in ns until which the node must keep serving; 0 if HTTPS is disabled or no
 * other node has a proxy.
 */
int64_t https_health_shutdown(const char *run_dir);

#endif
