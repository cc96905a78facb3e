/* SPDX-License-Identifier: Apache-2.0
 * dispatcher.h - the leader's sessions with every node.
 *
 * A follower's dispatcher refuses sessions, telling the node who leads. One loop thread. */
#ifndef SWARM_MANAGER_DISPATCHER_DISPATCHER_H
#define SWARM_MANAGER_DISPATCHER_DISPATCHER_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"
#include "common/rpc/rpc.h"
#include "manager/leader/proposer.h"
#include "manager/view/view.h"
#include "swarm/v1/dispatcher.pb-c.h"

struct sw_turn_queue;
struct dispatcher; /* opaque */

#define DISPATCHER_SMALL_CLUSTER 100

struct dispatcher_options {
    struct uv_loop_s *loop;      /* borrowed */
    struct view *view;           /* borrowed */
    struct proposer *proposer;   /* borrowed */
    struct sw_turn_queue *turns; /* borrowed for the call, may be NULL; see turn_queue.h */
    /** managers() - append the managers as known now to a list, the leader marked. */
    void (*managers)(void *arg, size_t *n, Swarm__V1__ManagerPeer ***out);
    /** is_reachable() - true if the Raft member @raft_id is this manager or has been heard
     * recently. May be NULL. */
    bool (*is_reachable)(void *arg, uint64_t raft_id);
    /** is_behind() - true if this manager may have been too busy to accept a node's connection.
     * May be NULL. */
    bool (*is_behind)(void *arg);
    /** on_described() - the result of dispatcher_description() may have changed. May be NULL. */
    void (*on_described)(void *arg);
    /** on_usage() - @node has answered dispatcher_request_usage(). @report is borrowed, and may name
     * any tasks. May be NULL. */
    void (*on_usage)(void *arg, uint64_t node, const Swarm__V1__TaskUsageReport *report);
    void *arg;
    /* Up to this many nodes, each gets the whole node list and all members of the ingress network
     * (table/subscription.h). 0 means DISPATCHER_SMALL_CLUSTER. */
    size_t small_cluster;
};

struct dispatcher *dispatcher_new(const struct dispatcher_options *o);
/** dispatcher_free() - closes sessions; memory goes when the loop has run the close callbacks. */
void dispatcher_free(struct dispatcher *d);

/** dispatcher_start() - this manager leads: every node that is not down gets a grace to return. */
void dispatcher_start(struct dispatcher *d);
/** dispatcher_leader_failed() - shorten the grace period for the node of the previous leader, the
 * Raft member @raft_id (0: none), which has failed. @delay_ns is the delay that consensus has
 * measured. Call it right after dispatcher_start(). */
void dispatcher_leader_failed(struct dispatcher *d, uint64_t raft_id, int64_t delay_ns);
/** dispatcher_wait_longer() - extend that grace period by @ns. Call it right after
 * dispatcher_start(). */
void dispatcher_wait_longer(struct dispatcher *d, int64_t ns);
/** dispatcher_end_lease() - @node has left and has stopped its tasks: mark it as down now, unless it has a session. */
void dispatcher_end_lease(struct dispatcher *d, uint64_t node);
/** dispatcher_note_restore() - Cluster.restored_ns has been committed: write it to the nodes that already
 * have a session. */
void dispatcher_note_restore(struct dispatcher *d);
/** dispatcher_stop() - it does not any more: nodes are told to look for the next leader. */
void dispatcher_stop(struct dispatcher *d);
/** dispatcher_managers_changed() - tell every node the new list. */
void dispatcher_managers_changed(struct dispatcher *d);

/** dispatcher_on_session() - on_open of METHOD_SESSION; @arg is the dispatcher. */
void dispatcher_on_session(struct sw_rpc_stream *s, void *arg);

/**
 * dispatcher_node_usage() - the CPUs, memory and file systems in the latest heartbeats of @node
 *
 * A size_bytes of 0 means that the node cannot measure that file system now. Mount points are valid
 * UTF-8 without control characters, sizes are at most 2^62, and no available amount exceeds its total.
 *
 * Return: borrowed until the next loop iteration; NULL on a follower, and if the node has no session
 * or has sent no heartbeat in it.
 */
const Swarm__V1__NodeUsage *dispatcher_node_usage(const struct dispatcher *d, uint64_t node);
/** dispatcher_usage() - call @each with every result of dispatcher_node_usage() that is not NULL. */
void dispatcher_usage(const struct dispatcher *d,
                      void (*each)(void *arg, const Swarm__V1__NodeUsage *usage), void *arg);

/** dispatcher_take_clock() - evaluate the heartbeats of @node since the previous call.
 * @offset_ns: how far the node's clock is ahead of this manager's, by the heartbeat with the shortest
 * delay. A delay makes it too low, never too high. Return: false if there was no heartbeat. */
bool dispatcher_take_clock(struct dispatcher *d, uint64_t node, int64_t *offset_ns);

/** dispatcher_request_usage() - ask @node for a reading of the cgroup of @task. The request is
 * dropped if the node has no session or too many requests are waiting (task_usage.h). */
void dispatcher_request_usage(struct dispatcher *d, uint64_t node, uint64_t task);

/** dispatcher_description() - the latest description of @n, which may be up to ten seconds newer
 * than the stored one. @d may be NULL.
 * Return: the description, borrowed until the next loop iteration; NULL if there is none. */
const Swarm__V1__NodeDescription *dispatcher_description(const struct dispatcher *d,
                                                         const Swarm__V1__Node *n);

/** dispatcher_admit_renewal() - rate limit certificate renewals, since each is a write to the log.
 * Return: 0; SW_E_EXHAUSTED if the node asks too often. */
[[nodiscard]] int dispatcher_admit_renewal(struct dispatcher *d, const struct sw_id *node,
                                           struct sw_err *err);

/** dispatcher_is_connected() - true if @node has a session and has been registered in it. */
bool dispatcher_is_connected(const struct dispatcher *d, uint64_t node);

/** dispatcher_is_responsive() - true if it is connected, and its heartbeats are not overdue. */
bool dispatcher_is_responsive(const struct dispatcher *d, uint64_t node);

/** dispatcher_conn() - the connection of a node's session, to open streams to it; NULL: none. */
struct sw_rpc_conn *dispatcher_conn(struct dispatcher *d, uint64_t node);

#endif
