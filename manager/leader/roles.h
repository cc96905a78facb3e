/* SPDX-License-Identifier: Apache-2.0
 * roles.h - Raft membership and certificate roles follow what users asked of nodes.
 *
 * How it works (leader only, one change at a time, looked at every second and at every change of a
 * node):
 *   wanted manager, is worker     role = manager at once; the node renews its certificate, starts
 *                                 its manager, which asks to be a Raft member (raft_join)
 *   wanted worker, is a member    leave Raft first: this leader itself hands leadership over, any
 *                                 other is removed; only then
 *   wanted manager, was removed   the demotion is finished first: see the last but one
 *   wanted worker, no member      role = worker, and older certificates of the node are withdrawn
 *   is at another address         its node says so from now on
 *   admitted, never seen          after ten minutes its record goes: the join broke off
 *   member without a node         its node was removed: remove the member too */
#ifndef SWARM_MANAGER_LEADER_ROLES_H
#define SWARM_MANAGER_LEADER_ROLES_H

#include "common/base/err.h"
#include "common/rpc/rpc.h"
#include "manager/leader/proposer.h"
#include "manager/leader/runner.h"
#include "manager/view/view.h"
#include "swarm/v1/dispatcher.pb-c.h"

struct roles; /* opaque */

struct roles_options {
    struct uv_loop_s *loop; /* all borrowed */
    struct view *view;
    struct proposer *proposer;
    struct consensus *const *consensus; /* set while the loop runs */
    /** identity() - this node's, for dialing a joiner. Borrowed. */
    struct sw_identity *(*identity)(void *arg);
    /** managers() - append the managers as known to a list. */
    void (*managers)(void *arg, size_t *n, Swarm__V1__ManagerPeer ***out);
    /** node_list() - the list of managers, to release with pb_free(). */
    Swarm__V1__NodeList *(*node_list)(void *arg);
    /** data_key() - fill in what opens the log. Return: 0, -ENOMEM. */
    int (*data_key)(void *arg, Swarm__V1__RaftJoinReply *reply);
    void *arg;
};

extern const struct leader_loop_ops roles_loop_ops;

/** roles_new() - the state for roles_loop_ops. @o is copied. */
struct roles *roles_new(struct leader_loop *loop, const struct roles_options *o);

/** roles_on_raft_join() - on_call of METHOD_RAFT_JOIN; @arg is the roles. */
void roles_on_raft_join(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg);

#endif
