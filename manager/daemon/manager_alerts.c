/* SPDX-License-Identifier: Apache-2.0
 * manager_alerts.c - connect manager/status/alerts to Raft and the manager's files. */
#include "common/base/time.h"
#include "manager/daemon/manager_priv.h"
#include "manager/status/alerts/alerts.h"
#include "manager/view/each.h"
#include "manager/view/node/reboot.h"
#include "manager/view/node_index.h"

static const struct view_node *self(void *arg)
{
    struct manager *m = arg;

    return manager_is_loaded(m) ? view_node_by_id(m->view, m->identity->cert.node_id.b) : NULL;
}

/* One of two managers cannot reboot without the loss of the quorum. */
static bool expects_no_quorum(struct manager *m, size_t n_members)
{
    if (n_members != 2 || !manager_is_loaded(m))
        return false;
    view_each_manager(n, m->view)
    {
        if (node_reboot_is_stopping(n->n) && (int64_t)n->n->reboot->until_ns > sw_now_ns())
            return true;
    }
    return false;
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
    if (expects_no_quorum(arg, n))
        return false;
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

void *manager_alerts_new(void *manager, struct leader_loop *loop)
{
    struct manager *m = manager;
    const struct alerts_options o = { .loop = m->loop,
                                      .view = m->view,
                                      .problems = m->problems,
                                      .read_barrier = manager_read_barrier,
                                      .swarm_id = swarm_id,
                                      .self = self,
                                      .conns = &m->conns,
                                      .reports_quorum = reports_quorum,
                                      .own_state = manager_own_alerts,
                                      .save_own_state = manager_save_own_alerts,
                                      .own_webhooks = manager_own_webhooks,
                                      .save_own_webhooks = manager_save_own_webhooks,
                                      .arg = m };

    m->alerts = alerts_new(loop, &o);
    return m->alerts;
}
