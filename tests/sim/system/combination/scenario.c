/* SPDX-License-Identifier: Apache-2.0
 * scenario.c - the scenario --combinations: services with random combinations of settings. */
#include "tests/sim/system/scenario.h"

#include "tests/sim/system/combination/check.h"
#include "tests/sim/system/combination/load.h"
#include "tests/sim/system/combination/operator.h"
#include "tests/sim/system/combination/state.h"

#define ROUNDS      2
#define PROGRESS_NS SIM_S(400)
#define STEADY_S    4           /* the checks must pass in so many consecutive seconds */
#define ALERTS_NS   SIM_S(1800) /* a crash loop, flapping and the rate limit delay an end */

static void check_all(void)
{
    if (manager_leader() == NULL)
        sim_fail("liveness: there is no leader");
    check_progress();
    check_jobs();
}

/* Return: true if @check passes. If it fails after @deadline_ns, so does the run. */
static bool passes(void (*check)(void), int64_t deadline_ns)
{
    const char *failure = sim_try(check);

    if (failure == NULL)
        return true;
    sim_note("waiting: %s", failure);
    if (sim.now_ns > deadline_ns) {
        note_state();
        check();
    }
    return false;
}

static bool serves_on_drained_node(const struct view_task *t)
{
    return is_serving(t) && is_drained(t->node);
}

static unsigned tasks_to_drain(void)
{
    unsigned n = 0;

    each_service(s) n += count_tasks(s, serves_on_drained_node);
    return n;
}

/* Schedules and crash loops write all the time, so this cannot wait for the cluster to be at rest. */
static void wait_for_progress(void)
{
    int64_t deadline_ns = sim.now_ns + PROGRESS_NS;
    unsigned to_drain = tasks_to_drain();
    /* Times that were stored during a clock jump can lie in the future. */
    const int64_t tolerance_ns = SIM_S((cluster.plan.faults & SW_BIT(FAULT_CLOCK)) != 0 ? 70 : 30);
    int64_t problems_right_ns = sim.now_ns;

    for (unsigned passed = 0; passed < STEADY_S;) {
        sim_run(SIM_S(1));
        if (tasks_to_drain() < to_drain) { /* a drain may wait five minutes for each batch */
            to_drain = tasks_to_drain();
            deadline_ns = sim.now_ns + PROGRESS_NS;
        }
        passed = passes(check_all, deadline_ns) ? passed + 1 : 0;
        if (passes(check_problems, SW_MIN(problems_right_ns + tolerance_ns, deadline_ns)))
            problems_right_ns = sim.now_ns;
        else
            passed = 0;
    }
}

/* No simulated node can post a message, but the leader still records what it has announced. */
static void add_webhook(void)
{
    client_call(cluster.managers[0],
                json_pack("{s:s,s:s}", "Name", "hook", "URL", "http://127.0.0.1/"), NULL, NULL,
                "POST", "/alerts/create");
    sim_run(SIM_S(2));
    if (view_cluster(cluster.committed)->alerts == NULL)
        sim_fail("the webhook was not created");
}

static void wait_for_alerts(void)
{
    for (int64_t deadline_ns = sim.now_ns + ALERTS_NS; !passes(check_alerts, deadline_ns);)
        sim_run(SIM_S(10));
}

static struct node *random_worker(void)
{
    return cluster.nodes[cluster.plan.managers + sim_below(cluster.plan.workers)];
}

static void set_power(struct node *n, bool on)
{
    sim_note("%s is switched %s", n->host.name, on ? "on" : "off");
    n->retired = !on;
    if (on)
        node_start(n);
    else
        node_power_off(n);
}

static void drain_a_node(void)
{
    const struct node *n = cluster.nodes[sim_below(cluster.n_nodes)];

    sim_note("the operator drains %s", n->host.name);
    check_drain_start();
    operator_set_availability(n, false);
    wait_for_progress();
    check_drain_stop();
    operator_set_availability(n, true);
}

static void run_round(void)
{
    const int64_t end_ns = sim.now_ns + sim_between(SIM_S(15), SIM_S(50));
    const int64_t gap_ns = sim_spread(SIM_S(2), SIM_S(8));
    struct node *off = sim_chance(30) ? random_worker() : NULL;

    if (off != NULL)
        set_power(off, false);
    if (sim_chance(70))
        faults_start();
    load_set(sim_chance(70));
    cluster.clients_active = true;
    for (; sim.now_ns < end_ns; sim_run(sim_spread(SIM_MS(100), gap_ns)))
        operator_act();
    cluster.clients_active = false;
    faults_heal();
    load_set(false);
    sim_run(SIM_S(16)); /* the longest pause of a process, and timeout of a client */
    check_jobs_reset();
    wait_for_progress();
    drain_a_node();
    if (off != NULL)
        set_power(off, true);
}

static void repair(void)
{
    sim_note("the operator repairs all services");
    for (unsigned i = 0; i < cluster.n_nodes; i++)
        operator_set_availability(cluster.nodes[i], true);
    operator_repair();
    check_jobs_reset();
    wait_for_progress();
    operator_promote_all();
    wait_for_progress();
}

/* Its failures are too rare for a crash loop, and none of its tasks waits for ten minutes. */
static void leave_a_service_unhealthy(void)
{
    client_call(cluster.managers[0],
                json_pack("{s:s,s:{s:{s:s,s:{s:[s,s]}},s:{s:I}}}", "Name", "unhealthy",
                          "TaskTemplate", "ContainerSpec", "Image", "always-unhealthy:1",
                          "Healthcheck", "Test", "CMD", "ok", "RestartPolicy", "Delay",
                          (json_int_t)sim_between(SIM_S(160), SIM_S(400))),
                NULL, NULL, "POST", "/services/create");
    sim_run(SIM_S(645)); /* after a clock jump, the leader's loops stay up to 40 s ahead */
    if (view_by_name(cluster.committed, VIEW_SERVICE, "unhealthy") == NULL)
        sim_fail("the unhealthy service was not created");
    note_state();
    check_outages();
}

void scenario_combinations(void)
{
    const bool has_webhook = sim.seed % 5 == 0;
    struct plan *p = &cluster.plan;

    scenario_choose_plan();
    p->managers = sim_chance(70) ? 1 : 3;
    p->workers = (unsigned)sim_between(1, p->managers == 1 ? 3 : 2);
    p->fault_gap_ns = sim_spread(SIM_S(4), SIM_S(20));
    p->calm = false;
    p->combinations = true;
    sim_note("plan for combinations: managers=%u workers=%u", p->managers, p->workers);
    scenario_form_cluster();
    check_deploys_start();
    check_jobs_start();
    check_problems_start();
    if (has_webhook)
        add_webhook();
    operator_start();
    sim_run(SIM_S(10));
    for (int i = 0; i < ROUNDS; i++)
        run_round();
    repair();
    drain_a_node();
    operator_remove_busy_services();
    note_state();
    scenario_settle();
    if (has_webhook)
        wait_for_alerts();
    if (sim.seed % 2 == 0)
        leave_a_service_unhealthy();
}
