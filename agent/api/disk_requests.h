/* SPDX-License-Identifier: Apache-2.0
 * disk_requests.h - this node's part of "system df --all-nodes" and "system prune --all-nodes".
 *
 * The leader's requests arrive over the session. They are carried out as fixed requests to this
 * node's own API socket, so they do exactly what the local commands do. Images are the exception:
 * they are removed by the rules of the garbage collection (image/gc/gc.h).
 *
 * Loop thread only. */
#ifndef SWARM_AGENT_API_DISK_REQUESTS_H
#define SWARM_AGENT_API_DISK_REQUESTS_H

#include "agent/cluster/member/member.h"
#include "common/rpc/rpc.h"

struct agent_api;

struct disk_requests { /* all borrowed */
    struct uv_loop_s *loop;
    const char *socket; /* path of the API socket */
    const char *policy; /* path of the node's policy file, or NULL */
    struct image_gc *gc;
    struct agent_api *api; /* serves the list of volumes itself */
};

/** disk_request_methods() - rows for the session's table of methods. @with is borrowed until the
 * loop has ended. A request is canceled when its session ends. */
void disk_request_methods(struct disk_requests *with,
                          struct sw_rpc_method out[MEMBER_DISK_METHODS]);

#endif
