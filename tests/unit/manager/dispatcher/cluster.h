/* SPDX-License-Identifier: Apache-2.0
 * cluster.h - a dispatcher over the model's view, with nodes that are connected in memory and
 * receive with the agent's code. */
#ifndef SWARM_TESTS_UNIT_MANAGER_DISPATCHER_CLUSTER_H
#define SWARM_TESTS_UNIT_MANAGER_DISPATCHER_CLUSTER_H

#include <uv.h>

#include "agent/cluster/session/task_receiver.h"
#include "manager/dispatcher/session.h"
#include "tests/sim/model.h"
#include "tests/unit/manager/dispatcher/replica.h"

#define CLUSTER_NODES_MAX 256

struct node {
    uint64_t key;                       /* 0: it was removed */
    const struct sw_rpc_method *method; /* what the leader may call in its next session, or NULL */
    struct sw_rpc_conn *ends[2];
    struct sw_rpc_stream *stream; /* NULL without a session */
    uint64_t sequence;
    uint64_t to_acknowledge;             /* the last message that asked for it */
    size_t draining, drained, announced; /* entries received in these lists */
    size_t sampled;                      /* entries of SessionDown.sample */
    size_t topics, volume_moves; /* entries of SessionDown.topics; messages with that field */
    struct table_receiver tables;
    struct task_receiver tasks;
    struct replica replica;
    size_t messages, bytes, largest_bytes; /* received since cluster_reset_counts() */
};

struct cluster {
    uv_loop_t loop;
    struct model m;
    struct dispatcher *d;
    struct sw_rpc_method method;
    size_t small_cluster;
    struct node n[CLUSTER_NODES_MAX];
    size_t n_nodes;
};

/** cluster_new() - a leader and @nodes nodes with sessions. Release it with cluster_free(). */
struct cluster *cluster_new(uint64_t seed, size_t nodes, size_t small_cluster);
void cluster_free(struct cluster *c);
/** cluster_add_node() - a new node with data plane keys, and without a session. */
struct node *cluster_add_node(struct cluster *c);
/** cluster_set_keys() - give the node a data plane key that depends on @epoch. */
void cluster_set_keys(struct cluster *c, const struct node *n, uint64_t epoch);
void cluster_connect(struct cluster *c, struct node *n);
void cluster_disconnect(struct node *n);
/** cluster_elect() - the leader starts afresh, and all sessions end. */
void cluster_elect(struct cluster *c);
/** cluster_turn() - one turn of the dispatcher, and of the loop. */
void cluster_turn(struct cluster *c);
/** cluster_flush() - turns until nothing more is sent. */
void cluster_flush(struct cluster *c);
/** cluster_check() - flush, then assert that each node with a session knows what the view says. */
void cluster_check(struct cluster *c);
void cluster_reset_counts(struct cluster *c);
struct session *cluster_session(const struct cluster *c, const struct node *n);

#endif
