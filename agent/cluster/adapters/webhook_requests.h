/* SPDX-License-Identifier: Apache-2.0
 * webhook_requests.h - post alerts on behalf of a manager, which may not start a process itself. */
#ifndef SWARM_AGENT_CLUSTER_ADAPTERS_WEBHOOK_REQUESTS_H
#define SWARM_AGENT_CLUSTER_ADAPTERS_WEBHOOK_REQUESTS_H

#include "agent/image/registry/registry.h"
#include "common/rpc/rpc.h"

struct webhook_requests { /* all borrowed */
    struct uv_loop_s *loop;
    const struct registry_settings *registry;
};

/** webhook_request_method() - the row of METHOD_WEBHOOK, for this node's manager and for the leader.
 * @w is borrowed. A request is canceled when its stream closes. */
struct sw_rpc_method webhook_request_method(struct webhook_requests *w);

#endif
