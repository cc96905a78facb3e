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

struct rally; /* opaque */

struct rally_options {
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

int rally_new(struct rally **out, const struct rally_options *o, struct sw_err *err);
void rally_free(struct rally *r);  /* NULL is legal */
void rally_start(struct rally *r); /* this manager leads; the first calls come after one round */
void rally_stop(struct rally *r);

#endif
