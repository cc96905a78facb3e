/* SPDX-License-Identifier: Apache-2.0
 * https_health.h - connects the health check of ports 80 and 443 to the node's membership. */
#ifndef SWARM_AGENT_CLUSTER_ADAPTERS_HTTPS_HEALTH_H
#define SWARM_AGENT_CLUSTER_ADAPTERS_HTTPS_HEALTH_H

#include "agent/https/health/health.h"

struct member;

/** https_health_link() - create the module, and register its topic. All arguments are borrowed.
 * Release the result with https_health_free(), after member_stop(). */
struct https_health *https_health_link(struct uv_loop_s *loop, struct net *net, const char *run_dir,
                                       const char *libexec_dir, struct member *member);

#endif
