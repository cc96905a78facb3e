/* SPDX-License-Identifier: Apache-2.0
 * manager_unconfirmed.c - find out which nodes have reported since this manager started (unconfirmed.h).
 *
 * The leader knows its sessions. A follower asks the leader for the usage of the nodes, which lists those that have
 * sent a heartbeat. This ends once every ready node is confirmed, so an ordinary change of leader changes nothing. */
#include "common/base/time.h"
#include "manager/daemon/manager_priv.h"
#include "manager/status/problems/monitor.h"
#include "manager/view/each.h"
#include "proto/pb.h"

constexpr unsigned CHECK_MS = 250;
/* After this long without a leader, the lease of a node could have expired unnoticed. An election takes less. */
constexpr int64_t LEADERLESS_NS = 7 * SW_NS_PER_S;

static bool has_session(void *arg, uint64_t node)
{
    return dispatcher_is_connected(((struct manager *)arg)->dispatcher, node);
}

/* The view must be loaded, or it may lack ready nodes. */
static void end_round(struct manager *m, bool has_changed)
{
    struct unconfirmed *u = problem_monitor_unconfirmed(m->problems);

    if (manager_is_loaded(m) && !unconfirmed_any(u, m->view)) {
        unconfirmed_fini(u);
        sw_timer_stop(&m->unconfirmed.timer);
    }
    if (has_changed)
        visualizer_set_unconfirmed(m->visualizer, u);
}

static void on_usage(const uint8_t *bytes, size_t len, const struct sw_err *failed, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__UsageReply *reply = nullptr;
    struct manager *m = arg;
    bool has_changed = false;
    struct sw_err err;

    m->unconfirmed.is_asking = false;
    if (m->stopping || failed != nullptr ||
        pb_unpack(&swarm__v1__usage_reply__descriptor, bytes, len, &reply, &err) < 0)
        return; /* the timer repeats the request */
    for (size_t i = 0; i < reply->n_nodes; i++)
        has_changed |=
            unconfirmed_confirm(problem_monitor_unconfirmed(m->problems), reply->nodes[i]->node);
    end_round(m, has_changed);
}

static void check(void *arg)
{
    struct manager *m = arg;
    bool has_changed = false;

    if (m->leader_id == 0)
        return; /* manager_unconfirmed_set_leader() continues */
    sw_timer_start(&m->unconfirmed.timer, CHECK_MS);
    if (!m->leading) {
        if (!m->unconfirmed.is_asking)
            m->unconfirmed.is_asking = manager_ask_usage(m, on_usage);
        return;
    }
    view_each_node(n, m->view)
    {
        if (has_session(m, n->o->key))
            has_changed |= unconfirmed_confirm(problem_monitor_unconfirmed(m->problems), n->o->key);
    }
    if (m->taken_over)
        end_round(m, has_changed);
}

void manager_unconfirmed_init(struct manager *m)
{
    struct unconfirmed *u = problem_monitor_unconfirmed(m->problems);

    u->has_session = has_session;
    u->arg = m;
    unconfirmed_begin(u);
    sw_timer_init(&m->unconfirmed.timer, m->loop, check, m);
}

void manager_unconfirmed_set_leader(struct manager *m, bool has_leader)
{
    struct unconfirmed *u = problem_monitor_unconfirmed(m->problems);
    const int64_t since_ns = m->unconfirmed.leaderless_ns;

    if (!has_leader) {
        m->unconfirmed.leaderless_ns = since_ns != 0 ? since_ns : sw_mono_ns();
        return;
    }
    m->unconfirmed.leaderless_ns = 0;
    if (m->stopping)
        return;
    if (since_ns != 0 && sw_mono_ns() - since_ns >= LEADERLESS_NS) {
        unconfirmed_begin(u);
        visualizer_set_unconfirmed(m->visualizer, u);
    }
    if (u->is_active)
        sw_timer_start(&m->unconfirmed.timer, 0);
}
