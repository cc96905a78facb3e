/* SPDX-License-Identifier: Apache-2.0
 * cron.c - a scenario with scheduled jobs, and its oracle: no firing happens twice or never.
 *
 * The jobs fire every few seconds, in a zone whose daylight saving time starts and ends during the
 * faults. Besides the usual faults, the leader's clock jumps by minutes. The oracle finds the
 * scheduled times by stepping through the seconds, without the product's calendar.
 *
 * The leader's clock jumps only with an even seed, by up to 150 s. Every scheduled time must get
 * a record, none may run twice, early or after its deadline, and each slot of a run gets one
 * task. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "manager/view/status.h"
#include "tests/sim/system/cluster.h"
#include "tests/sim/system/network.h"
#include "tests/sim/system/scenario.h"

/* A run starts at 08:00:00 UTC on January 15. Times below are seconds from then. */
#define ZONE        "STD0DST-0:00:25,J15/8:00:50,J15/8:01:45"
#define DST_START_S 50
#define DST_END_S   80
#define DST_SHIFT_S 25
#define JUMP_MAX_S  150
#define FIRST_S     (-2 * JUMP_MAX_S)
#define SECONDS     2000
#define RUNS_MAX    512
#define SLOTS       2
#define JOBS        6

#define RUN(x) SWARM__V1__CRON_RUN__STATE__##x

enum outcome { NONE, MISSED, SKIPPED, STARTED };

struct job {
    char name[8];
    int period_s;
    bool every_hour; /* the hour field is "*" */
    const char *overlap;
    int deadline_s; /* 0: none */
    bool global, fails;

    int64_t checked_s; /* every firing from its creation to this time has an outcome */
    uint8_t outcome[SECONDS];
    uint64_t iteration;
    uint64_t completed; /* the newest iteration that has */
    uint8_t completions[RUNS_MAX];
    uint64_t task[RUNS_MAX][SLOTS];
};

static struct job jobs[JOBS];
static int64_t epoch_s;
static bool undisturbed;

/* ---- the oracle ------------------------------------------------------------------------------ */

static int64_t local_s(int64_t t)
{
    return t + (t >= DST_START_S && t < DST_END_S ? DST_SHIFT_S : 0);
}

static bool matches(const struct job *j, int64_t local)
{
    return (local % 60 + 60) % 60 % j->period_s == 0;
}

/* A job with fixed hours fires when the local clock passes a matching time for the first time. */
static bool is_scheduled(const struct job *j, int64_t t)
{
    int64_t reached = local_s(t - 1);

    if (j->every_hour)
        return matches(j, local_s(t));
    for (int64_t before = t - 2; before >= t - 2 * DST_SHIFT_S; before--)
        reached = SW_MAX(reached, local_s(before));
    while (reached < local_s(t)) {
        if (matches(j, ++reached))
            return true;
    }
    return false;
}

static uint8_t *outcome(struct job *j, int64_t t)
{
    if (t < FIRST_S || t >= FIRST_S + SECONDS)
        sim_fail("cron: %s has a record for second %" PRId64 ", which no clock showed", j->name, t);
    return &j->outcome[t - FIRST_S];
}

static void check_start(struct job *j, const Swarm__V1__CronRun *run)
{
    int64_t t = run->scheduled_s - epoch_s;
    int64_t late_ns = (int64_t)run->started_ns - SIM_S(run->scheduled_s);

    if (!is_scheduled(j, t))
        sim_fail("cron: %s fires at second %" PRId64 ", which is not in its schedule", j->name, t);
    if (*outcome(j, t) >= SKIPPED)
        sim_fail("cron: the firing of %s at second %" PRId64 " happens twice", j->name, t);
    if (late_ns < 0 || (j->deadline_s != 0 && late_ns > SIM_S(j->deadline_s)))
        sim_fail("cron: %s starts %" PRId64 " ns after its time", j->name, late_ns);
    if (run->iteration != ++j->iteration || j->iteration >= RUNS_MAX)
        sim_fail("cron: %s starts iteration %" PRIu64, j->name, run->iteration);
    *outcome(j, t) = STARTED;
}

static void check_record(struct job *j, const Swarm__V1__CronRun *run)
{
    bool waits = strcmp(j->overlap, "wait") == 0;

    if (run->iteration > j->iteration)
        check_start(j, run);
    if (run->state == RUN(COMPLETE) && j->completions[run->iteration] < (j->global ? 1 : SLOTS))
        sim_fail("cron: run %" PRIu64 " of %s is complete without its tasks", run->iteration,
                 j->name);
    if (run->state == RUN(COMPLETE))
        j->completed = SW_MAX(j->completed, run->iteration);
    if (run->state == RUN(MISSED) && undisturbed && !waits)
        sim_fail("cron: %s misses a firing although nothing has failed", j->name);
    if (run->state == RUN(SKIPPED) && (waits || strcmp(j->overlap, "replace") == 0))
        sim_fail("cron: %s skips a firing with the rule %s", j->name, j->overlap);
    for (int64_t t = run->scheduled_s; run->iteration == 0 && t <= run->last_scheduled_s; t++) {
        uint8_t *o = outcome(j, t - epoch_s);

        *o = SW_MAX(*o, run->state == RUN(SKIPPED) ? SKIPPED : MISSED);
    }
}

static bool skips_per_node(const struct job *j)
{
    return j->global && strcmp(j->overlap, "skip") == 0;
}

static void check_service(struct job *j, const Swarm__V1__Service *s, bool created)
{
    unsigned running = 0;

    if (created)
        j->checked_s = s->cron->cursor_s - epoch_s;
    for (size_t i = 0; i < s->cron->n_runs; i++) {
        check_record(j, s->cron->runs[i]);
        running += s->cron->runs[i]->state == RUN(RUNNING);
    }
    if (s->job_status->iteration != j->iteration)
        sim_fail("cron: %s runs without a firing", j->name);
    if (running > 1 && strcmp(j->overlap, "allow") != 0 && !skips_per_node(j))
        sim_fail("cron: runs of %s overlap with the rule %s", j->name, j->overlap);
    while (j->checked_s < s->cron->cursor_s - epoch_s) {
        if (is_scheduled(j, ++j->checked_s) && *outcome(j, j->checked_s) == NONE)
            sim_fail("cron: the firing of %s at second %" PRId64 " never happens and has no record",
                     j->name, j->checked_s);
    }
}

static void check_node_is_idle(const struct job *j, const Swarm__V1__Task *t)
{
    sw_list_each(l, &view_service(cluster.committed, t->service)->tasks)
    {
        const Swarm__V1__Task *other = sw_list_entry(l, struct view_task, of_service)->t;

        if (other->node == t->node && other->job_iteration < t->job_iteration &&
            status_wanted(other) && !status_ended(other))
            sim_fail("cron: runs of %s overlap on one node", j->name);
    }
}

/* The jobs have no restart policy, so each slot of a run gets one task. */
static void check_task(struct job *j, const Swarm__V1__Task *before, const Swarm__V1__Task *t)
{
    if (t->job_iteration == 0 || t->job_iteration > j->iteration)
        sim_fail("cron: %s has a task without a firing", j->name);
    if (before == NULL && !j->global && j->task[t->job_iteration][t->slot] != 0)
        sim_fail("cron: slot %" PRIu64 " of run %" PRIu64 " of %s runs twice", t->slot,
                 t->job_iteration, j->name);
    if (skips_per_node(j) && status_state(t) == SWARM__V1__TASK_STATE__TASK_RUNNING)
        check_node_is_idle(j, t);
    j->task[t->job_iteration][t->slot] = t->meta->key;
    if (before != NULL && !status_ended(before) &&
        status_state(t) == SWARM__V1__TASK_STATE__TASK_COMPLETE)
        j->completions[t->job_iteration]++;
}

static struct job *job_of(uint64_t service)
{
    const struct view_object *o = view_object(cluster.committed, service);

    for (size_t i = 0; o != NULL && i < JOBS; i++) {
        if (strcmp(jobs[i].name, o->name) == 0)
            return &jobs[i];
    }
    return NULL;
}

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    const Swarm__V1__Task *t = c->kind == VIEW_TASK ? c->after : NULL;

    (void)arg;
    (void)v;
    if (c->kind == VIEW_SERVICE && c->after != NULL)
        check_service(job_of(c->key), c->after, c->before == NULL);
    if (t != NULL && job_of(t->service) != NULL)
        check_task(job_of(t->service), c->before, t);
}

/* ---- the operator ---------------------------------------------------------------------------- */

static void create_job(struct job *j, size_t number)
{
    static const char *const overlaps[] = { "skip", "wait", "replace", "allow" };
    json_t *labels;

    (void)snprintf(j->name, sizeof(j->name), "job%zu", number);
    j->overlap = overlaps[number % SW_ARRAY_LEN(overlaps)];
    j->period_s = (int)sim_between(3, 13);
    j->every_hour = sim_chance(50);
    j->deadline_s = sim_chance(50) ? (int)sim_between(2, 6) : 0;
    j->global = sim_chance(25);
    j->fails = strcmp(j->overlap, "replace") == 0;
    labels = json_pack("{s:o,s:s,s:s,s:o}", "swarm.cron",
                       json_sprintf("*/%d * %s * * *", j->period_s, j->every_hour ? "*" : "6-10"),
                       "swarm.cron.timezone", ZONE, "swarm.cron.overlap", j->overlap,
                       "swarm.cron.history", json_sprintf("%d", (int)sim_between(1, 4)));
    if (j->deadline_s != 0)
        (void)json_object_set_new(labels, "swarm.cron.deadline",
                                  json_sprintf("%ds", j->deadline_s));
    client_call(
        client_any_manager(),
        json_pack("{s:s,s:o,s:{s:{s:s}},s:o}", "Name", j->name, "Labels", labels, "TaskTemplate",
                  "ContainerSpec", "Image", j->fails ? "crashes:1" : "finishes:1", "Mode",
                  j->global ? json_pack("{s:{}}", "GlobalJob")
                            : json_pack("{s:{s:i}}", "ReplicatedJob", "MaxConcurrent", SLOTS)),
        NULL, NULL, "POST", "/services/create");
}

static void on_job_read(void *arg, int status, json_t *service)
{
    json_t *spec = json_object_get(service, "Spec");
    json_t *version = json_object_get(json_object_get(service, "Version"), "Index");

    if (status != 200)
        return;
    (void)json_object_set_new(json_object_get(spec, "TaskTemplate"), "ForceUpdate",
                              json_incref(version));
    client_call(client_any_manager(), json_incref(spec), NULL, NULL, "POST",
                "/services/%s/update?version=%lld", ((const struct job *)arg)->name,
                json_integer_value(version));
}

/* An update must neither start a run nor lose a firing. */
static void update_a_job(void)
{
    struct job *j = &jobs[sim_below(JOBS)];

    client_call(client_any_manager(), NULL, on_job_read, j, "GET", "/services/%s", j->name);
}

static void set_leaders_clock(void)
{
    struct node *leader = manager_leader();
    int64_t error_s = sim_chance(40) ? 0 : sim_between(-JUMP_MAX_S, JUMP_MAX_S);

    if (leader == NULL)
        return;
    sim_note("fault: %s: its clock is off by %" PRId64 " s", leader->host.name, error_s);
    leader->host.wall_offset_ns = SIM_S(error_s);
}

/* ---- the scenario ---------------------------------------------------------------------------- */

static void choose_plan(void)
{
    cluster.plan = (struct plan){ .managers = 3,
                                  .workers = 1,
                                  .faults = SW_BIT(FAULT_KILL_MANAGER),
                                  .fault_gap_ns = SIM_S(8),
                                  .disk_ns = SIM_MS(2),
                                  .snapshot_entries = 200,
                                  .trailing_entries = 50,
                                  .piece_bytes = 64 << 10,
                                  .small_cluster = 100 };
    for (unsigned i = 0; i < FAULTS; i++)
        cluster.plan.faults |= sim_chance(40) ? SW_BIT(i) : 0;
    network = (struct network_settings){ .latency_ns = sim_spread(SIM_US(50), SIM_MS(10)),
                                         .send_buffer = 256 << 10,
                                         .packet_max = 16 << 10 };
}

/* A clock that was ahead has used up some of the coming firings, so this can take minutes. */
static void wait_for_another_run(const struct job *j, uint64_t iteration)
{
    int64_t deadline_ns = sim.now_ns + SIM_S(3 * JUMP_MAX_S);

    while ((j->fails ? j->iteration : j->completed) <= iteration) {
        if (sim.now_ns > deadline_ns)
            sim_fail("cron: %s never runs again after the faults", j->name);
        sim_run(SIM_S(1));
    }
}

void scenario_cron(void)
{
    static struct view_observer observer = { .on_change = on_change };
    uint64_t iterations[JOBS];

    epoch_s = host_wall_ns(NULL) / SIM_S(1);
    choose_plan();
    scenario_form_cluster();
    view_observe(cluster.committed, &observer);
    undisturbed = true;
    for (size_t i = 0; i < JOBS; i++)
        create_job(&jobs[i], i);
    sim_run(SIM_S(15));
    undisturbed = false;
    if (view_count(cluster.committed, VIEW_SERVICE) != JOBS)
        sim_fail("cron: the jobs were not created");
    faults_start();
    while (sim.now_ns < SIM_S(DST_END_S + DST_SHIFT_S)) {
        sim_run(sim_between(SIM_S(1), SIM_S(8)));
        update_a_job();
        if (sim.seed % 2 == 0 && sim_chance(40))
            set_leaders_clock();
    }
    faults_heal();
    for (size_t i = 0; i < JOBS; i++)
        iterations[i] = jobs[i].iteration;
    for (size_t i = 0; i < JOBS; i++)
        wait_for_another_run(&jobs[i], iterations[i]);
    for (int i = 0; i < 100 && workload_pick(VIEW_SERVICE) != NULL; i++) {
        const char *id = workload_pick(VIEW_SERVICE)->id;

        client_call(client_any_manager(), NULL, NULL, NULL, "DELETE", "/services/%s", id);
        sim_run(SIM_S(1));
    }
    scenario_settle();
}
