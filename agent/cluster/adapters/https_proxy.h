/* SPDX-License-Identifier: Apache-2.0
 * https_proxy.h - connects agent/https/proxy to the node's session with the leader. */
#ifndef SWARM_AGENT_CLUSTER_ADAPTERS_HTTPS_PROXY_H
#define SWARM_AGENT_CLUSTER_ADAPTERS_HTTPS_PROXY_H

#include "agent/cluster/member/member.h"
#include "agent/https/proxy/proxy.h"

/** https_proxy_new() - call it before member_open(). The arguments are borrowed. Release the result
 * with proxy_free(), after member_stop() and worker_free(). */
struct proxy *https_proxy_new(struct uv_loop_s *loop, struct net *net, struct member *member);
/** https_proxy_hooks() - the value of member_modules.proxy. */
struct member_proxy https_proxy_hooks(struct proxy *proxy);

#endif
