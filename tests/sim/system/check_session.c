/* SPDX-License-Identifier: Apache-2.0
 * check_session.c - checks who gets a session, and from which manager. */
#include "common/base/map.h"
#include "tests/sim/system/cluster.h"
#include "tests/sim/system/wrap.h"

/* By the address of a session's stream: the index that the manager must have applied before it
 * serves the session. An entry is replaced when its address is used again. */
static struct sw_map required;

/* The node may already have the tasks that a later leader has committed. */
void __wrap_manager_on_session(struct sw_rpc_stream *stream, void *arg)
{
    const struct node *n = sim.current->owner;

    (void)sw_map_del(&required, (uintptr_t)stream);
    if (manager_leads(n) && manager_leader() != n) {
        cluster.count.sessions_at_old_leader++;
        if (sw_map_put(&required, (uintptr_t)stream,
                       (void *)(uintptr_t)view_index(cluster.committed)) < 0)
            abort();
    }
    __real_manager_on_session(stream, arg);
}

void __wrap_dispatcher_on_session(struct sw_rpc_stream *stream, void *arg)
{
    const struct node *n = sim.current->owner;
    const struct view_node *node =
        view_node_by_id(cluster.committed, sw_rpc_stream_peer(stream)->node_id.b);
    uint64_t index = (uintptr_t)sw_map_del(&required, (uintptr_t)stream);

    if (manager_leads(n) && view_index(n->manager->view) < index)
        sim_fail("assignment: %s has been replaced as the leader, but serves a session from its "
                 "old state",
                 n->host.name);
    for (unsigned i = 0; node != NULL && i < cluster.n_nodes; i++) {
        if (node_object(cluster.nodes[i]) == node)
            cluster.nodes[i]->session_served_ns = sim.now_ns;
    }
    __real_dispatcher_on_session(stream, arg);
}

void check_session_lost(struct node *n)
{
    n->lost_after_removal = n->had_session && node_object(n) == NULL;
}

void check_session_up(struct node *n)
{
    if (n->lost_after_removal)
        sim_fail("O11: %s got a new session after its removal", n->host.name);
    n->had_session = true;
}
