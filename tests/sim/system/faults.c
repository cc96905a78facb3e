/* SPDX-License-Identifier: Apache-2.0
 * faults.c - injects the faults that the plan allows. Faults overlap, and most are aimed at the
 * leader, so that the next one often strikes during an election or a recovery.
 *
 * - processes: a manager or agent is killed or paused; a manager is stopped in order, or crashes
 *   just before or after a write; one node or all managers lose power
 * - network: partitions in one or both directions, packet loss, reset connections; packets of
 *   different connections overtake each other
 * - disks: writes that were pending at a crash are lost, kept or kept in part; a disk is slow,
 *   nearly full or full
 * - clocks: the wall clock of a node jumps by up to 40 s in either direction
 * - nodes: a node fails to apply a change of a table */
#include "tests/sim/system/cluster.h"
#include "tests/sim/system/disk.h"
#include "tests/sim/system/network.h"

#define CLOCK_ERROR_MAX_NS SIM_S(40)

static int64_t duration(void)
{
    return sim_spread(SIM_MS(100), SIM_S(14));
}

static struct node *pick_manager(void)
{
    struct node *leader = manager_leader();

    return leader != NULL && sim_chance(65) ? leader : client_any_manager();
}

static struct node *pick_node(void)
{
    return sim_chance(55) ? pick_manager() : cluster.nodes[sim_below(cluster.n_nodes)];
}

static void kill_manager(struct node *n)
{
    node_kill_manager(n);
    node_start_after(n, duration());
}

static void crash_at_write(struct node *n)
{
    if (n->manager_process == NULL)
        return;
    n->manager_process->writes_left = (unsigned)sim_spread(1, 32);
    n->manager_process->power_fails = sim_chance(50);
}

static void stop_manager(struct node *n)
{
    if (n->manager_process != NULL)
        manager_process_terminate(n);
}

static void kill_agent(struct node *n)
{
    node_kill_agent(n);
    node_start_after(n, duration());
}

static void cut_power(struct node *n)
{
    bool all_managers = sim_chance(15);

    for (unsigned i = 0; i < cluster.n_nodes; i++) {
        struct node *each = cluster.nodes[i];

        if (each != n && !(all_managers && each->is_manager))
            continue;
        node_power_off(each);
        node_start_after(each, duration());
    }
}

static void pause_process(struct node *n)
{
    struct process *p = n->is_manager && sim_chance(80) ? n->manager_process : n->agent;
    int64_t until_ns = sim.now_ns + duration();

    if (p != NULL)
        p->paused_until_ns = SW_MAX(p->paused_until_ns, until_ns);
}

static void on_partition_over(void *arg)
{
    (void)arg;
    sim_note("fault: partitions end");
    network_unblock_all();
}

/* Cuts the host off in one or both directions, from all hosts or from the managers only. */
static void isolate(struct node *n)
{
    uint64_t directions = 1 + sim_below(4);
    bool managers_only = sim_chance(40);

    for (unsigned i = 0; i < cluster.n_nodes; i++) {
        const struct node *other = cluster.nodes[i];

        if (managers_only && !other->is_manager)
            continue;
        if (directions != 1)
            network_block(&n->host, &other->host);
        if (directions != 2)
            network_block(&other->host, &n->host);
    }
    (void)sim_post(NULL, duration(), on_partition_over, NULL);
}

/* Either two sides that cannot reach each other, or single links in one direction. */
static void split(struct node *n)
{
    static bool side[SIM_HOSTS_MAX];
    bool sides = sim_chance(60);

    for (unsigned i = 0; i < cluster.n_nodes; i++)
        side[i] = cluster.nodes[i] == n || sim_chance(30);
    for (unsigned i = 0; i < cluster.n_managers; i++) {
        const struct host *a = &cluster.managers[i]->host;

        for (unsigned k = 0; k < cluster.n_nodes; k++) {
            const struct host *b = &cluster.nodes[k]->host;

            if (sides ? side[a->index] != side[k] : sim_chance(15))
                network_block(a, b);
            if (sides ? side[a->index] != side[k] : sim_chance(15))
                network_block(b, a);
        }
    }
    (void)sim_post(NULL, duration(), on_partition_over, NULL);
}

static void on_loss_over(void *arg)
{
    (void)arg;
    network.loss_percent = 0;
}

static void lose_packets(struct node *n)
{
    (void)n;
    network.loss_percent = (unsigned)sim_spread(1, 40);
    (void)sim_post(NULL, duration(), on_loss_over, NULL);
}

static void reset_connections(struct node *n)
{
    if (n->manager_process != NULL)
        network_reset(n->manager_process, 50);
    if (n->agent != NULL)
        network_reset(n->agent, 100);
}

static void repair_disk(void *arg)
{
    disk_set_latency(arg, 0);
    disk_set_space(arg, DISK_PLENTY);
}

static void slow_disk(struct node *n)
{
    disk_set_latency(n->host.disk, sim_spread(SIM_MS(20), SIM_S(1)));
    (void)sim_post(NULL, duration(), repair_disk, n->host.disk);
}

static void fill_disk(struct node *n)
{
    disk_set_space(n->host.disk, sim_chance(50) ? DISK_LOW : DISK_FULL);
    (void)sim_post(NULL, duration(), repair_disk, n->host.disk);
}

static void jump_clock(struct node *n)
{
    int64_t error_ns = sim_spread(SIM_MS(10), CLOCK_ERROR_MAX_NS);

    n->host.wall_offset_ns = sim_chance(50) ? error_ns : -error_ns;
}

static void fail_table_updates(struct node *n)
{
    n->failing_updates = (unsigned)sim_between(1, 3);
}

static const struct {
    const char *name;
    struct node *(*pick)(void);
    void (*inject)(struct node *n);
} faults[FAULTS] = {
    [FAULT_KILL_MANAGER] = { "kill the manager", pick_manager, kill_manager },
    [FAULT_CRASH_AT_WRITE] = { "plan a crash at a write", pick_manager, crash_at_write },
    [FAULT_STOP_MANAGER] = { "stop the manager", pick_manager, stop_manager },
    [FAULT_KILL_AGENT] = { "kill the agent", pick_node, kill_agent },
    [FAULT_POWER] = { "power failure", pick_node, cut_power },
    [FAULT_PAUSE] = { "pause a process", pick_node, pause_process },
    [FAULT_ISOLATE] = { "isolate", pick_node, isolate },
    [FAULT_SPLIT] = { "split the network", pick_manager, split },
    [FAULT_LOSS] = { "packet loss everywhere", pick_manager, lose_packets },
    [FAULT_RESET] = { "reset connections", pick_node, reset_connections },
    [FAULT_SLOW_DISK] = { "slow disk", pick_manager, slow_disk },
    [FAULT_FULL_DISK] = { "full disk", pick_manager, fill_disk },
    [FAULT_CLOCK] = { "clock jump", pick_node, jump_clock },
    [FAULT_TABLE_UPDATE] = { "fail to apply a table", pick_node, fail_table_updates },
};

/* While two managers believe that they lead, nodes reconnect, and some reach the earlier one. */
static void reconnect_nodes(void *arg)
{
    unsigned leaders = 0;

    (void)arg;
    if (cluster.healed)
        return;
    for (unsigned i = 0; i < cluster.n_managers; i++)
        leaders += manager_leads(cluster.managers[i]);
    for (unsigned i = 0; leaders > 1 && i < cluster.n_nodes; i++) {
        if (cluster.nodes[i]->agent != NULL)
            network_reset(cluster.nodes[i]->agent, 25);
    }
    (void)sim_post(NULL, SIM_MS(200), reconnect_nodes, NULL);
}

static void on_fault(void *arg)
{
    uint64_t kind;
    struct node *n;

    (void)arg;
    if (cluster.healed)
        return;
    do
        kind = sim_below(FAULTS);
    while ((cluster.plan.faults & SW_BIT(kind)) == 0);
    n = faults[kind].pick();
    sim_note("fault: %s: %s", n->host.name, faults[kind].name);
    faults[kind].inject(n);
    cluster.count.faults++;
    (void)sim_post(NULL, sim_between(0, cluster.plan.fault_gap_ns), on_fault, NULL);
}

void faults_start(void)
{
    cluster.healed = false;
    if ((cluster.plan.faults & SW_BIT(FAULT_RESET)) != 0)
        reconnect_nodes(NULL);
    (void)sim_post(NULL, sim_between(0, cluster.plan.fault_gap_ns), on_fault, NULL);
}

/* A pause or a stop that has begun runs its course. */
void faults_heal(void)
{
    sim_note("faults end");
    cluster.healed = true;
    network_unblock_all();
    network.loss_percent = 0;
    for (unsigned i = 0; i < cluster.n_nodes; i++) {
        struct node *n = cluster.nodes[i];

        n->host.wall_offset_ns = 0;
        n->failing_updates = 0;
        if (n->host.disk != NULL)
            repair_disk(n->host.disk);
        if (n->manager_process != NULL)
            n->manager_process->writes_left = 0;
        node_start(n);
    }
}
