/* SPDX-License-Identifier: Apache-2.0
 * scenario.c - the scenario --volumes: a small cluster whose services all have local data. */
#include "tests/sim/system/scenario.h"

#include "tests/sim/system/recovery.h"
#include "tests/sim/system/volume/history.h"
#include "tests/sim/system/volume/waits.h"

static struct app db, pair, shared, spread, shards, dump, singleton, project, queue, scratch, files,
    mixed;

/* clang-format off */
static struct data_service services[] = {
    { "db", &db, .places = { { PLACE_NAMED, "db-data", "/data" } } },
    { "backup", &db, .places = { { PLACE_NAMED, "db-data", "/data" } }, .is_job = true, .read_only = true },
    { "pair", &pair, .places = { { PLACE_NAMED, "pair-data", "/data" }, { PLACE_NAMED, "pair-log", "/log" } } },
    { "app", &shared, .places = { { PLACE_NAMED, "shared", "/data" } }, .scales = true },
    { "sidecar", &shared, .places = { { PLACE_NAMED, "shared", "/data" } } },
    { "spread", &spread, .places = { { PLACE_NAMED, "spread-data", "/data" } }, .scales = true, .spreads = true },
    { "shards", &shards, .places = { { PLACE_OF_SLOT, "shard-", "/data" } }, .scales = true },
    { "dump", &dump, .places = { { PLACE_NAMED, "dumps", "/data" } }, .is_job = true },
    { EXCLUSIVE_SERVICE "-db", &singleton, .places = { { PLACE_NAMED, "singleton-data", "/data" } } },
    { "web", &project, .places = { { PLACE_PROJECT, "uploads", "/uploads" } }, .scales = true },
    { "proxy", &project, .places = { { PLACE_PROJECT, "uploads", "/uploads" } }, .read_only = true },
    { "worker", &project, .places = { { PLACE_PROJECT, "uploads", "/uploads" }, { PLACE_PROJECT, "media", "/media" } } },
    { "resize", &project, .places = { { PLACE_PROJECT, "media", "/media" } }, .is_job = true },
    { "queue", &queue, .places = { { PLACE_IMAGE, "", "/data" } }, .scales = true },
    { "scratch", &scratch, .places = { { PLACE_SOURCELESS, "", "/data" } } },
    { "files", &files, .places = { { PLACE_BIND, "/srv/files", "/data" } }, .scales = true },
    { "mixed", &mixed, .places = { { PLACE_NAMED, "mixed-data", "/data" }, { PLACE_PROJECT, "mixed-files", "/files" } } },
};
/* clang-format on */

static void act_for(int64_t ns)
{
    for (int64_t end_ns = sim.now_ns + ns; sim.now_ns < end_ns;
         sim_run(sim_spread(SIM_MS(50), SIM_S(3))))
        volume_workload_act();
}

static struct node *last_worker(void)
{
    return cluster.nodes[cluster.n_nodes - 1];
}

/* Everything that a recovery has decided must be on disk when it ends. */
static void restart_manager(void)
{
    struct node *n = client_any_manager();

    sim_run(SIM_MS(500));
    node_kill_manager(n);
    node_start(n);
}

/* In half of the runs, one worker is off at first. */
static void restore(void)
{
    if (sim_chance(50)) {
        node_power_off(last_worker());
        node_start_after(last_worker(), sim_between(SIM_S(5), SIM_S(60)));
    }
    recovery_restore();
    history_observe();
    if (sim_chance(50))
        restart_manager();
    sim_run(sim_spread(SIM_MS(100), SIM_S(5)));
    volume_workload_deploy();
    act_for(sim_between(0, SIM_S(30)));
}

/* The waits are ended without the worker, which then returns, and joins again if it was removed. */
static void lose_worker(void)
{
    struct node *n = last_worker();

    sim_note("fault: %s fails for a long time", n->host.name);
    n->retired = true;
    node_power_off(n);
    faults_heal();
    sim_run(SIM_S(20));
    waits_end_all();
    n->retired = false;
    if (node_object(n) == NULL)
        recovery_rejoin(n);
}

void scenario_volumes(void)
{
    struct plan *p = &cluster.plan;
    bool has_backup;

    scenario_choose_plan();
    p->managers = sim_chance(70) ? 1 : 3;
    p->workers = (unsigned)sim_between(p->managers == 1 ? 2 : 1, p->managers == 1 ? 3 : 2);
    p->fault_gap_ns = sim_spread(SIM_S(3), SIM_S(20));
    p->calm = false;
    p->volumes = true;
    sim_note("plan for volumes: managers=%u workers=%u", p->managers, p->workers);
    scenario_form_cluster();
    history_observe();
    has_backup = sim.seed % 6 == 1 && recovery_back_up(); /* it is older than all services */
    volume_workload_start(services, SW_ARRAY_LEN(services));
    faults_start();
    act_for(sim_between(SIM_S(5), SIM_S(25)));
    has_backup = has_backup || (sim.seed % 3 == 0 && recovery_back_up());
    act_for(sim_between(SIM_S(5), SIM_S(30)));
    if (has_backup)
        restore();
    if (sim.seed % 5 == 0)
        lose_worker();
    faults_heal();
    waits_end_all();
    scenario_settle();
}
