/* SPDX-License-Identifier: Apache-2.0
 * node.h - the modules of a node behind its API: what stands for struct agent_api_ops in swarmd. */
#ifndef SWARM_AGENT_API_NODE_H
#define SWARM_AGENT_API_NODE_H

#include "agent/api/api.h"

struct ctr_table;
struct buildkit;
struct builds;
struct container_host;
struct http_server;
struct image_store;
struct image_swarm;
struct member;
struct net;
struct standalone_table;
struct worker;

#define AGENT_API_GROUP "swarm-users" /* may be absent; any other may not */

struct agent_api_node { /* all borrowed */
    struct uv_loop_s *loop;
    const char *hostname;
    const char *state_dir;
    const char *const *labels; /* of the engine: "name=value" */
    size_t n_labels;
    const char *const *warnings; /* about its settings */
    size_t n_warnings;
    struct container_host *host;
    struct ctr_table *ctr_table;
    struct builds *builds;
    struct buildkit *buildkit;
    struct standalone_table *standalone_table;
    struct image_store *images;
    const struct image_swarm *swarm;
    struct net *net;
    struct worker *worker;
    struct member *member;
};

/** agent_api_node_ops - their arg is a struct agent_api_node */
extern const struct agent_api_ops agent_api_node_ops;

/** agent_api_node_routes - agent_api_options.extra: the life of containers that people run by hand;
 * their arg is a struct agent_api_node, too */
extern const struct http_route agent_api_node_routes[];
extern const size_t agent_api_node_routes_len;

/** agent_api_listen() - the API's socket, for root and @group (NULL or "": root alone). */
int agent_api_listen(struct http_server *s, const char *path, const char *group,
                     struct sw_err *err);

#endif
