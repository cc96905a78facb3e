/* SPDX-License-Identifier: Apache-2.0
 * manager_alerts.c - connect manager/status/alerts to Raft, the manager's files and the node agents. */
#include "manager/daemon/manager_priv.h"
#include "manager/status/alerts/alerts.h"
#include "manager/view/node_index.h"

static bool is_leader(void *arg)
{
    return ((struct manager *)arg)->leading;
}

static const struct view_node *self(void *arg)
{
    struct manager *m = arg;

    return manager_is_loaded(m) ? view_node_by_id(m->view, m->identity->cert.node_id.b) : NULL;
}

static void take_conn(struct sw_rpc_conn *conn, void *arg)
{
    *(struct sw_rpc_conn **)arg = conn;
}

/* Only the leader has sessions. Workers are not asked, because they must not learn the address. */
static struct sw_rpc_conn *other_manager_conn(struct manager *m, uint32_t nth)
{
    struct sw_rpc_conn *conns[CONSENSUS_MEMBERS_MAX];
    size_t n = 0;

    if (!m->leading)
        return NULL;
    sw_list_each(l, view_managers(m->view))
    {
        const struct view_node *node = sw_list_entry(l, struct view_node, of_managers);
        struct sw_rpc_conn *conn = dispatcher_conn(m->dispatcher, node->o->key);

        if (conn != NULL && n < SW_ARRAY_LEN(conns) &&
            node->n->role == SWARM__V1__NODE_ROLE__MANAGER && node != self(m))
            conns[n++] = conn;
    }
    return n > 0 ? conns[nth % n] : NULL;
}

/* The problem may be this very node: its swarmd has stopped, or it has no route to the server. Every
 * second attempt therefore goes through another manager. */
struct sw_rpc_conn *manager_webhook_conn(void *arg, uint32_t attempts)
{
    struct manager *m = arg;
    struct sw_rpc_conn *other = other_manager_conn(m, attempts / 2);
    struct sw_rpc_conn *local = NULL;

    if (m->local != NULL)
        sw_rpc_server_each(m->local, take_conn, &local);
    return other != NULL && (local == NULL || attempts % 2 == 1) ? other : local;
}

/* Of the voters that are connected to each other, the one with the lowest Raft ID reports. */
static bool reports_quorum(void *arg)
{
    const struct manager *m = arg;
    struct consensus_member members[CONSENSUS_MEMBERS_MAX];
    size_t n;

    if (!manager_votes(m))
        return false;
    n = consensus_members(m->consensus, members, CONSENSUS_MEMBERS_MAX);
    for (size_t i = 0; i < n && i < CONSENSUS_MEMBERS_MAX; i++) {
        if (members[i].voter && members[i].member < m->file->raft_id &&
            raft_peers_is_up(m->peers, members[i].member))
            return false;
    }
    return true;
}

static struct sw_id swarm_id(void *arg)
{
    return ((struct manager *)arg)->identity->cert.cluster_id;
}

void manager_alerts_new(struct manager *m)
{
    const struct alerts_options o = { .loop = m->loop,
                                      .turns = m->turns,
                                      .view = m->view,
                                      .problems = m->problems,
                                      .proposer = m->proposer,
                                      .is_leader = is_leader,
                                      .read_barrier = manager_read_barrier,
                                      .swarm_id = swarm_id,
                                      .self = self,
                                      .agent_conn = manager_webhook_conn,
                                      .reports_quorum = reports_quorum,
                                      .own_state = manager_own_alerts,
                                      .save_own_state = manager_save_own_alerts,
                                      .own_webhooks = manager_own_webhooks,
                                      .save_own_webhooks = manager_save_own_webhooks,
                                      .arg = m };

    m->alerts = alerts_new(&o);
}
