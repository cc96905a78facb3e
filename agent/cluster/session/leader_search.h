/* SPDX-License-Identifier: Apache-2.0
 * leader_search.h - ask the other managers who leads while the session's manager is silent (private
 * to the folder).
 *
 * A leader that loses power does not close its connections. A node that gave up its session after a
 * short silence would also give up a leader that is only busy. So it keeps the session, and asks
 * the other managers in turn over a second connection. It moves only when one of them names a
 * different leader.
 *
 * A leader that is behind with its input sends pings. They end the search, because thousands of
 * searching nodes would overload the other managers as well. */
#ifndef SWARM_AGENT_CLUSTER_SESSION_LEADER_SEARCH_H
#define SWARM_AGENT_CLUSTER_SESSION_LEADER_SEARCH_H

#include "common/io/timer.h"
#include "common/rpc/rpc.h"

struct session;

struct leader_search {
    struct sw_timer timer;
    struct sw_rpc_conn *conn;        /* to another manager; NULL if there is none */
    int64_t start_ns;                /* monotonic time at which the search starts */
    int64_t armed_ns;                /* monotonic time since which the manager has been awaited */
    size_t next;                     /* index of the next manager to ask */
    char silent[SW_RPC_ADDRESS_MAX]; /* the session's manager, as in the list of managers */
};

void leader_search_init(struct session *s);
void leader_search_fini(struct session *s);
/** leader_search_arm() - start searching in @ms, unless a search starts earlier. */
void leader_search_arm(struct session *s, uint64_t ms);
/** leader_search_stop() - the session's manager has answered, or the session has ended. */
void leader_search_stop(struct session *s);

#endif
