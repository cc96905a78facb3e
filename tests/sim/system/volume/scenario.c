/* SPDX-License-Identifier: Apache-2.0
 * scenario.c - the scenario --volumes: a small cluster whose services all have local volumes. */
#include "tests/sim/system/scenario.h"

#include "tests/sim/system/recovery.h"
#include "tests/sim/system/volume/check.h"
#include "tests/sim/system/volume/workload.h"

#define REMOVAL_ATTEMPTS 20
#define ROUNDS           2

static void act_for(int64_t ns)
{
    for (int64_t end_ns = sim.now_ns + ns; sim.now_ns < end_ns;
         sim_run(sim_spread(SIM_MS(50), SIM_S(3))))
        volume_workload_act();
}

static void check_at_rest(void)
{
    for (unsigned i = 0; i < cluster.n_nodes; i++)
        check_node_at_rest(cluster.nodes[i]);
    volume_check_at_rest();
}

/* Everything that a recovery has decided must be on disk when it ends. */
static void restart_manager(void)
{
    struct node *n = client_any_manager();

    sim_run(SIM_MS(500));
    node_kill_manager(n);
    node_start(n);
}

static void run_round(bool restores)
{
    faults_start();
    act_for(sim_between(SIM_S(5), SIM_S(25)));
    restores = restores && recovery_back_up();
    act_for(sim_between(SIM_S(5), SIM_S(25)));
    if (restores) {
        recovery_restore();
        volume_check_observe();
        if (sim.seed % 2 == 0)
            restart_manager();
        act_for(sim_between(0, SIM_S(40)));
    }
    faults_heal();
    /* Tasks must find the data of a node that has rejoined, even while its former entry exists. */
    scenario_settle_with(check_at_rest);
    for (int attempts = 1; recovery_remove_former_nodes(); attempts++) {
        if (attempts > REMOVAL_ATTEMPTS)
            sim_fail("a former node cannot be removed");
        scenario_settle_with(check_at_rest);
    }
    scenario_settle();
}

/* The backup is older than the services, which are deployed again while one worker is still off. */
static void restore_without_services(void)
{
    struct node *late = cluster.nodes[cluster.n_nodes - 1];

    volume_workload_start();
    act_for(sim_between(SIM_S(2), SIM_S(15)));
    node_power_off(late);
    node_start_after(late, sim_between(SIM_S(5), SIM_S(60)));
    recovery_restore();
    volume_check_observe();
    sim_run(SIM_S(5));
    volume_workload_deploy();
    act_for(sim_between(0, SIM_S(40)));
}

void scenario_volumes(void)
{
    struct plan *p = &cluster.plan;

    scenario_choose_plan();
    p->managers = sim_chance(60) ? 1 : 3;
    p->workers = (unsigned)sim_between(2, 3);
    p->fault_gap_ns = sim_spread(SIM_S(3), SIM_S(20));
    p->calm = false;
    p->volumes = true;
    sim_note("plan for volumes: managers=%u workers=%u", p->managers, p->workers);
    scenario_form_cluster();
    volume_check_observe();
    if (sim.seed % 6 == 1 && recovery_back_up())
        restore_without_services();
    else
        volume_workload_start();
    for (int i = 1; i <= ROUNDS; i++)
        run_round(i == ROUNDS && sim.seed % 3 == 0);
}
