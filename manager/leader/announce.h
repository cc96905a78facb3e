/* SPDX-License-Identifier: Apache-2.0
 * announce.h - the leader announces the managers' addresses to nodes that have no session.
 *
 * Nodes look for managers at their last known addresses. If all managers have moved, the nodes find
 * nobody, and only the managers know where both sides are. The leader therefore contacts the nodes
 * without a session, a few at a time, and sends them the current addresses. A node that has found a
 * manager in the meantime ignores this. While any node is missing, the former addresses of nodes
 * that have moved are contacted too, since DHCP may have reassigned them. Loop thread only. */
#ifndef SWARM_MANAGER_LEADER_ANNOUNCE_H
#define SWARM_MANAGER_LEADER_ANNOUNCE_H

#include "common/rpc/rpc.h"
#include "manager/view/view.h"
#include "swarm/v1/dispatcher.pb-c.h"

struct leader_announce; /* opaque */

struct leader_announce_options {
    struct uv_loop_s *loop; /* borrowed */
    struct view *view;      /* borrowed */
    /** identity() - this node's current identity, borrowed. */
    struct sw_identity *(*identity)(void *arg);
    /** has_session() - true if the node with this key has a session. */
    bool (*has_session)(void *arg, uint64_t node);
    /** managers() - append the known managers to a list. */
    void (*managers)(void *arg, size_t *n, Swarm__V1__ManagerPeer ***out);
    void *arg;
};

struct leader_announce *leader_announce_new(const struct leader_announce_options *o);
void leader_announce_free(struct leader_announce *r); /* NULL is legal */
/** leader_announce_start() - this manager has become the leader. The first round starts after
 * five seconds. */
void leader_announce_start(struct leader_announce *r);
void leader_announce_stop(struct leader_announce *r);

#endif
