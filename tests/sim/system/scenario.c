/* SPDX-License-Identifier: Apache-2.0
 * scenario.c - a run forms a cluster, and then alternates between a time of faults and a time in
 * which the cluster must come to rest. The seed alone determines all of it.
 *
 * The seed chooses 1 to 5 managers, 1 to 12 workers, the latencies, the snapshot interval and
 * the kinds of fault. A seed that is a multiple of 50 has 110 to 300 workers. It also lowers the
 * size at which tables are sent in pieces and the size at which a cluster counts as large, so
 * that small clusters use that code too.
 *
 * The checks besides the oracles, by the time at which they run:
 *
 * - each applied entry: All managers apply the same entries in the same order and have the same
 *   state after each, also after loading a snapshot. The entry is on a majority of the disks.
 *   The oracles see every change.
 * - each container operation: A node stops no container that should run, starts none twice or
 *   for another node's task, and gets the right secrets.
 * - each new session: It is not served by a leader that has been replaced, and its node was not
 *   removed.
 * - each table update: It applies to the version that the node has.
 * - after each round: The clients' history is linearizable (tests/sim/history).
 * - each change of an autoscaled service: Its count is within its bounds, survives every update,
 *   changes at most once per window and does not flap. At rest it fits the load. No other
 *   service is sampled (autoscale.c).
 * - at rest: Each node's tasks, containers, network tables, keys and node list are what
 *   check_node.c derives from the committed objects, without the dispatcher's code.
 * - always: A manager exits only because of its disk and can always start again. The cluster is
 *   at rest within ten minutes after the faults, or after the last step of a drain whose
 *   replacements wait for a dependency. */
#include "tests/sim/system/scenario.h"

#include "manager/view/status.h"
#include "tests/sim/oracle_dependency.h"
#include "tests/sim/system/autoscale.h"
#include "tests/sim/system/cluster.h"
#include "tests/sim/system/data_plane.h"
#include "tests/sim/system/network.h"

#define LARGE_EVERY  50 /* seeds that are a multiple of this have hundreds of nodes */
#define ROUNDS       2
#define QUIET_NS     SIM_S(6)      /* without a commit, after which the checks are tried */
#define REST_NS      SIM_S(600)    /* after which they must have passed */
#define NODE_DOWN_NS SIM_MS(17500) /* O10: Docker's grace period and one batch */

void scenario_choose_plan(void)
{
    static const unsigned managers[] = { 1, 2, 3, 3, 3, 3, 3, 5, 5 };
    struct plan *p = &cluster.plan;

    p->managers = managers[sim_below(SW_ARRAY_LEN(managers))];
    p->workers =
        (unsigned)(sim.seed % LARGE_EVERY == 0 ? sim_between(110, 300) : sim_spread(1, 12));
    p->calm = sim_chance(10);
    p->stable = p->calm || sim_chance(40);
    p->role_changes = !p->calm && sim_chance(30);
    p->late_manager = sim_chance(30);
    /* A run with few kinds of fault reaches states that the others would prevent. */
    while (p->faults == 0) {
        unsigned percent = (unsigned)sim_between(15, 90);

        for (unsigned i = 0; i < FAULTS; i++)
            p->faults |= sim_chance(percent) ? SW_BIT(i) : 0;
    }
    if (p->calm)
        p->faults = SW_BIT(FAULT_KILL_MANAGER) | SW_BIT(FAULT_STOP_MANAGER);
    p->fault_gap_ns = sim_spread(SIM_S(1), SIM_S(6));
    p->disk_ns = sim_spread(SIM_US(100), SIM_MS(12));
    p->snapshot_entries = (unsigned)sim_spread(16, 1000);
    p->trailing_entries = (unsigned)sim_spread(2, 200);
    p->piece_bytes = (size_t)sim_spread(200, 64 << 10);
    p->small_cluster = (size_t)sim_spread(4, 100);
    network.latency_ns = sim_spread(SIM_US(50), SIM_MS(50));
    network.send_buffer = (size_t)sim_spread(16 << 10, 512 << 10);
    network.packet_max = (size_t)sim_spread(1400, 64 << 10);
    sim_note("plan: managers=%u workers=%u calm=%d stable=%d faults=%#x latency=%.2fms disk=%.2fms",
             p->managers, p->workers, p->calm, p->stable, p->faults,
             (double)network.latency_ns / 1e6, (double)p->disk_ns / 1e6);
}

static void wait_for_voter(const struct node *n)
{
    for (int64_t deadline_ns = sim.now_ns + SIM_S(60); !manager_is_voter(n); sim_run(SIM_MS(50))) {
        if (sim.now_ns > deadline_ns)
            sim_fail("liveness: %s does not become a manager", n->host.name);
    }
}

void scenario_form_cluster(void)
{
    check_log_init();
    for (unsigned i = 0; i < cluster.plan.managers; i++) {
        node_start(node_add(true));
        wait_for_voter(cluster.managers[i]);
    }
    for (unsigned i = 0; i < cluster.plan.workers; i++)
        node_start_after(node_add(false), sim_between(0, SIM_S(2)));
    sim_run(SIM_S(2));
}

static void check_at_rest(void)
{
    for (unsigned i = 0; i < cluster.n_nodes; i++) {
        check_node_at_rest(cluster.nodes[i]);
        if (node_object(cluster.nodes[i]) != NULL)
            check_secrets_at_rest(cluster.nodes[i]);
    }
    check_managers_at_rest();
    autoscale_check_at_rest();
}

/* Counts the tasks that still serve although they must leave their nodes, and whose replacements
 * wait for a dependency. A drain stops them in batches, and waits five minutes for each. */
static size_t count_slowly_drained(const struct view *v)
{
    size_t n = 0;

    sw_list_each(l, view_list(v, VIEW_TASK))
    {
        const struct view_task *next = view_as_task(sw_list_entry(l, struct view_object, link));
        const struct view_task *old = next->t->moved ? view_task(v, next->t->replaces) : NULL;

        n += old != NULL && status_wanted(old->t) && oracle_may_wait(v, next);
    }
    return n;
}

/* Restart delays and monitor periods make a cluster look quiet before it is, so a check that fails
 * is repeated until the deadline. Nothing reconnects meanwhile, so a wrong table stays wrong. */
void scenario_settle_with(void (*check)(void))
{
    const int64_t start_ns = sim.now_ns;
    const char *failure = "liveness: the leader does not stop writing";
    int64_t deadline_ns = start_ns + REST_NS;
    int64_t pause_ns = SIM_S(1);
    size_t fewest = SIZE_MAX;

    while (sim.now_ns < deadline_ns) {
        sim_run(pause_ns);
        if (sim.now_ns - SW_MAX(cluster.committed_ns, start_ns) < QUIET_NS)
            continue;
        failure = sim_try(check);
        if (failure == NULL)
            return;
        sim_note("not at rest: %s", failure);
        if (fewest != SIZE_MAX && count_slowly_drained(cluster.committed) < fewest)
            deadline_ns = sim.now_ns + REST_NS;
        fewest = SW_MIN(fewest, count_slowly_drained(cluster.committed));
        pause_ns = SW_MIN(2 * pause_ns, SIM_S(30));
    }
    if (sim.now_ns - cluster.committed_ns >= QUIET_NS)
        check();
    sim_fail("liveness: the leader does not stop writing");
}

void scenario_settle(void)
{
    scenario_settle_with(check_at_rest);
}

/* The clients go on for a while after the faults. Otherwise the complete copies at the start of the
 * last sessions would hide a change that was lost. */
static void run_round(void)
{
    cluster.clients_active = true;
    faults_start();
    sim_run(sim_between(SIM_S(10), SIM_S(40)));
    faults_heal();
    sim_run(sim_between(0, SIM_S(10)));
    cluster.clients_active = false;
    sim_run(SIM_S(16)); /* the longest timeout of a client */
    registers_check();
    scenario_settle();
}

static void check_nodes(void)
{
    for (unsigned i = 0; i < cluster.n_nodes; i++)
        check_node_at_rest(cluster.nodes[i]);
}

/* O10: a node that fails is marked down in time, and the others stop sending traffic to it. */
static void lose_node(void)
{
    struct node *n = cluster.nodes[sim_below(cluster.n_nodes)];
    int64_t deadline_ns = sim.now_ns + NODE_DOWN_NS;
    unsigned managers = 0;

    for (unsigned i = 0; i < cluster.n_managers; i++)
        managers += cluster.managers[i]->is_manager;
    if (cluster.plan.calm || node_object(n) == NULL || (n->is_manager && managers < 3))
        return;
    n->retired = true;
    if (sim_chance(30) && data_plane_check_absent_agent(n))
        deadline_ns = sim.now_ns + (manager_leads(n) ? NODE_DOWN_NS : SIM_S(5));
    sim_note("fault: %s fails for good", n->host.name);
    node_power_off(n);
    while (node_object(n)->n->status->state != SWARM__V1__NODE_STATE__NODE_DOWN) {
        if (sim.now_ns > deadline_ns)
            sim_fail("O10: %s has failed and is not marked down", n->host.name);
        sim_run(SIM_MS(100));
    }
    scenario_settle_with(check_nodes);
}

void scenario_run(void)
{
    scenario_choose_plan();
    scenario_form_cluster();
    workload_start();
    autoscale_start();
    registers_start();
    for (int i = 0; i < ROUNDS; i++)
        run_round();
    lose_node();
}
