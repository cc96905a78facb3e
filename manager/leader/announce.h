/* SPDX-License-Identifier: Apache-2.0
 * announce.h - the leader calls nodes that don't find it.
 *
 * Nodes look for a manager where managers were. When the only one, or all of them, have new
 * addresses, nobody is there, and only the managers know where both sides are. So a leader tells
 * nodes without a session, a few at a time and in turn, where the managers are now; whoever has
 * found one meanwhile pays no heed. One thread. */
#ifndef SWARM_MANAGER_LEADER_ANNOUNCE_H
#define SWARM_MANAGER_LEADER_ANNOUNCE_H

#include "common/rpc/rpc.h"
#include "manager/view/view.h"
#include "swarm/v1/dispatcher.pb-c.h"

struct leader_announce; /* opaque */

struct leader_announce_options {
    struct uv_loop_s *loop; /* borrowed */
    struct view *view;      /* borrowed */
    uint64_t every_ms;      /* between rounds; 0: 5 000 */
    /** identity() - this node's as of now. Borrowed. */
    struct sw_identity *(*identity)(void *arg);
    /** has_session() - has the node with this key one? */
    bool (*has_session)(void *arg, uint64_t node);
    /** managers() - append the managers as known to a list. Return: 0, -ENOMEM. */
    int (*managers)(void *arg, size_t *n, Swarm__V1__ManagerPeer ***out);
    void *arg;
};

int leader_announce_new(struct leader_announce **out, const struct leader_announce_options *o,
                        struct sw_err *err);
void leader_announce_free(struct leader_announce *r); /* NULL is legal */
void leader_announce_start(
    struct leader_announce *r); /* this manager leads; the first calls come after one round */
void leader_announce_stop(struct leader_announce *r);

#endif
