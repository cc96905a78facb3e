/* SPDX-License-Identifier: Apache-2.0
 * check_problems.c - the open problems are exactly the things that are wrong (C8).
 *
 * The product's search follows the committed state for the whole run, so a result that it fails to
 * invalidate is found too. Each kind of problem has a function here that judges a service by the
 * manual. Where the manual leaves a delay, the problem is optional. */
#include <string.h>

#include "manager/status/alerts/policy/findings.h"
#include "tests/sim/system/combination/check.h"
#include "tests/sim/system/combination/spec.h"
#include "tests/sim/system/combination/state.h"

#define DELAY_NS        SIM_S(5)
#define LOOP_NS         SIM_S(300)
#define PLANNED_WAIT_NS SIM_S(600)
#define OUTAGE_NS       SIM_S(600)
#define WEBHOOK_NS      SIM_S(600)
#define SLOW_LOOP_NS    SIM_S(3600)
#define CLOCK_JUMP_NS   SIM_S(70)
#define DEPENDENCY_NS   SIM_S(60) /* if the dependency is stopped */

enum expectation { FORBIDDEN, OPTIONAL, REQUIRED };

/* The store keeps only some of the tasks and runs of a service. */
struct record {
    unsigned failures;
    uint64_t failure_ns;      /* of the last one, by the leader's clock */
    int64_t complete_ns;      /* sim.now_ns when it last had all its tasks */
    int64_t first_failure_ns; /* sim.now_ns */
    uint64_t ended_iteration; /* the newest run that has ended */
    bool run_failed;          /* that one */
};

static struct sw_map records; /* by the key of the service */
static struct problem_monitor *monitor;
static struct alert_findings *findings;

static struct record *record_of(uint64_t service)
{
    if (sw_map_get(&records, service) == NULL)
        sw_map_set(&records, service, sim_alloc(sizeof(struct record)));
    return sw_map_get(&records, service);
}

static void record_runs(const Swarm__V1__Service *s)
{
    struct record *r = record_of(s->meta->key);

    r->run_failed &= s->cron != NULL;
    for (size_t i = 0; s->cron != NULL && i < s->cron->n_runs; i++) {
        const Swarm__V1__CronRun *run = s->cron->runs[i];

        if (run->state == RUN(RUNNING) || run->iteration <= r->ended_iteration)
            continue;
        r->ended_iteration = run->iteration;
        r->run_failed =
            run->state == RUN(FAILED) || (run->state == RUN(STOPPED) && s->stopped_ns == 0);
    }
}

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    const Swarm__V1__Task *t = c->kind == VIEW_TASK ? c->after : NULL;

    (void)arg;
    (void)v;
    if (c->kind == VIEW_SERVICE && c->after != NULL)
        record_runs(c->after);
    if (t != NULL && c->before != NULL && has_failed(t) && !has_failed(c->before)) {
        if (record_of(t->service)->failures++ == 0)
            record_of(t->service)->first_failure_ns = sim.now_ns;
        record_of(t->service)->failure_ns = t->meta->updated_ns;
    }
}

/* ---- what is wrong --------------------------------------------------------------------------- */

static enum expectation expect_paused(const struct view_service *s)
{
    return is_paused_by_failure(s->s) ? REQUIRED : FORBIDDEN;
}

static enum expectation expect_waiting(const struct view_service *s)
{
    const bool depends = view_label(s->s->spec->annotations, "swarm.depends-on") != NULL;
    enum expectation e = FORBIDDEN;

    each_task(t, s)
    {
        const int64_t waited_ns = age_ns(t->t->meta->created_ns);

        if (fits_nowhere(t) && !t->t->in_place && waited_ns > DELAY_NS)
            return REQUIRED;
        if (status_wanted(t->t) && status_current_state(t->t) < TASK_STATE(RUNNING) &&
            (!on_node(t->t) || waited_ns >= (depends ? DEPENDENCY_NS : PLANNED_WAIT_NS)))
            e = OPTIONAL;
    }
    return e;
}

static bool is_of_current_run(const struct view_task *t)
{
    const Swarm__V1__Service *s = t->service->s;

    return s->job_status != NULL ? t->t->job_iteration == s->job_status->iteration
                                 : t->t->spec_version > s->stopped_version;
}

static bool is_final_failure(const struct view_task *t)
{
    if (!has_failed(t->t) || !is_of_current_run(t) || t->t->desired != TASK_STATE(SHUTDOWN))
        return false;
    each_task(other, t->service)
    {
        if (in_same_slot(other, t) && (other->o->key > t->o->key || status_wanted(other->t)))
            return false;
    }
    return true;
}

static enum expectation expect_failed(const struct view_service *s)
{
    enum expectation e = FORBIDDEN;

    if (s->s->cron != NULL)
        return record_of(s->o->key)->run_failed ? REQUIRED : FORBIDDEN;
    each_task(t, s)
    {
        if (is_final_failure(t) && age_ns(t->t->meta->updated_ns) > DELAY_NS)
            return REQUIRED;
        e = is_final_failure(t) ? OPTIONAL : e;
    }
    return e;
}

/* True if @t is the next attempt after three recent failures of the current version. */
static bool is_in_loop(const struct view_task *t)
{
    unsigned failures = 0;

    if (!is_live(t) || !is_of_current_run(t))
        return false;
    each_task(other, t->service)
    {
        failures += in_same_slot(other, t) && has_failed(other->t) && is_of_current_run(other) &&
                    other->t->spec_version == t->service->s->spec_version &&
                    age_ns(other->t->meta->created_ns) < LOOP_NS / 2;
    }
    return failures >= 3;
}

static enum expectation expect_loop(const struct view_service *s)
{
    const struct record *r = record_of(s->o->key);

    if (count_tasks(s, is_in_loop) > 0)
        return REQUIRED;
    /* A slow loop takes three intervals of more than half the window. */
    if (r->failures >= 4 && age_ns(r->failure_ns) < SLOW_LOOP_NS &&
        sim.now_ns - age_ns(r->failure_ns) - r->first_failure_ns > 3 * LOOP_NS / 2 - CLOCK_JUMP_NS)
        return OPTIONAL;
    return r->failures >= 3 && age_ns(r->failure_ns) < LOOP_NS ? OPTIONAL : FORBIDDEN;
}

static enum expectation expect_skipped(const struct view_service *s)
{
    const Swarm__V1__CronStatus *c = s->s->cron;
    const bool waits = label_is(s->s, "swarm.cron.overlap", "wait");
    const bool skips = view_label(s->s->spec->annotations, "swarm.cron.overlap") == NULL;

    if (c == NULL)
        return FORBIDDEN;
    /* A global job that is skipped only on some nodes has failed runs instead. */
    if ((waits || (skips && !(is_global_job(s->s) && record_of(s->o->key)->run_failed))) &&
        oldest_run_ns(s->s) > 2 * SIM_S(SPEC_PERIOD_MAX_S) + DELAY_NS)
        return REQUIRED;
    if (waits && oldest_run_ns(s->s) > 0)
        return OPTIONAL;
    for (size_t i = c->n_runs; i-- > 0;) {
        if (c->runs[i]->state != RUN(RUNNING))
            return c->runs[i]->iteration == 0 ? OPTIONAL : FORBIDDEN;
    }
    return FORBIDDEN;
}

static enum expectation expect_rolled_back(const struct view_service *s)
{
    const Swarm__V1__UpdateStatus *u = s->s->update_status;

    /* A user may have asked for the rollback. */
    return u != NULL && (u->state == SWARM__V1__UPDATE_STATUS__STATE__ROLLBACK_STARTED ||
                         u->state == SWARM__V1__UPDATE_STATUS__STATE__ROLLBACK_COMPLETED)
               ? OPTIONAL
               : FORBIDDEN;
}

/* A slot has two tasks during a start-first update, and must be counted once. */
static bool is_first(const struct view_task *t, bool (*test)(const struct view_task *t))
{
    if (!test(t))
        return false;
    each_task(other, t->service)
    {
        if (in_same_slot(other, t) && test(other))
            return other == t;
    }
    return false;
}

static bool is_first_serving(const struct view_task *t)
{
    return is_first(t, is_serving);
}

static bool is_first_live(const struct view_task *t)
{
    return is_first(t, is_live);
}

/* The orchestrator has yet to see that @t has ended. It leaves the tasks of a node that is down as they are. */
static bool awaits_restart(const struct view_task *t)
{
    return status_wanted(t->t) && status_ended(t->t) &&
           (t->node == NULL || t->node->n->status->state != NODE_STATE(DOWN));
}

static bool lacks_tasks(const struct view_service *s)
{
    if (s->s->job_status != NULL || s->s->stopped_ns != 0)
        return false;
    if (!is_replicated(s->s) && count_tasks(s, awaits_restart) > 0)
        return true;
    return count_tasks(s, is_first_serving) <
           (is_replicated(s->s) ? s->s->spec->replicated->replicas : count_tasks(s, is_first_live));
}

static enum expectation expect_degraded(const struct view_service *s)
{
    return sim.now_ns - record_of(s->o->key)->complete_ns > OUTAGE_NS - CLOCK_JUMP_NS ? OPTIONAL
                                                                                      : FORBIDDEN;
}

static enum expectation expect_service_down(const struct view_service *s)
{
    return count_tasks(s, is_serving) == 0 ? expect_degraded(s) : FORBIDDEN;
}

static enum expectation expect_down(const struct node *n)
{
    if (n->host.powered)
        return FORBIDDEN;
    return node_object(n)->n->spec->availability == SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN
               ? OPTIONAL
               : REQUIRED;
}

static const struct {
    const char *kind;
    enum expectation (*expect)(const struct view_service *s);
} service_kinds[] = {
    { "paused", expect_paused },
    { "waiting", expect_waiting },
    { "failed", expect_failed },
    { "loop", expect_loop },
    { "skipped", expect_skipped },
    { "update-rolled-back", expect_rolled_back },
    { "service-down", expect_service_down },
    { "service-degraded", expect_degraded },
};

/* ---- what the product reports ---------------------------------------------------------------- */

static struct alert_input search(void)
{
    struct alert_input result;
    int64_t due_ms = 0;

    while (alert_findings_update(findings, host_wall_ns(NULL) / SIM_MS(1), &result, &due_ms) != 0)
        continue;
    return result;
}

/* @kind: NULL for any. */
static const Swarm__V1__AlertProblem *find(const struct alert_input *in, uint64_t key,
                                           const char *kind)
{
    for (size_t i = 0; i < in->n_found; i++) {
        const Swarm__V1__AlertProblem *p = in->found[i];

        if (p->key == key && p->ended_ms == 0 && (kind == NULL || strcmp(p->kind, kind) == 0))
            return p;
    }
    return NULL;
}

/* Return: true if the problem is open. */
static bool compare(const struct alert_input *in, uint64_t key, const char *name, const char *kind,
                    enum expectation e)
{
    const Swarm__V1__AlertProblem *p = find(in, key, kind);

    if (p == NULL && e == REQUIRED)
        sim_fail("C8: %s lacks the problem \"%s\"", name, kind);
    if (p != NULL && e == FORBIDDEN)
        sim_fail("C8: %s has the false problem \"%s\": %s", name, kind, p->error);
    return p != NULL;
}

void check_problems(void)
{
    const struct alert_input in = search();
    size_t explained = 0;

    for (unsigned i = 0; i < cluster.n_nodes; i++) {
        const struct node *n = cluster.nodes[i];

        explained += compare(&in, node_object(n)->o->key, n->host.name, "down", expect_down(n));
    }
    each_service(s)
    {
        for (size_t i = 0; i < SW_ARRAY_LEN(service_kinds); i++)
            explained += compare(&in, s->o->key, s->o->name, service_kinds[i].kind,
                                 s->s->stopped_ns != 0 ? FORBIDDEN : service_kinds[i].expect(s));
    }
    /* The webhook of this scenario is never reached. */
    for (size_t i = 0; sim.now_ns > WEBHOOK_NS - CLOCK_JUMP_NS && i < in.n_found; i++)
        explained += strcmp(in.found[i]->kind, "webhook-failing") == 0;
    for (size_t i = 0; explained != in.n_found && i < in.n_found; i++)
        sim_note("problem \"%s\" of %s: %s", in.found[i]->kind, in.found[i]->name,
                 in.found[i]->error);
    if (explained != in.n_found)
        sim_fail("C8: %zu problems are of an unexpected kind or object", in.n_found - explained);
}

void check_outages(void)
{
    const struct alert_input in = search();

    each_service(s)
    {
        if (lacks_tasks(s) && find(&in, s->o->key, NULL) == NULL)
            sim_fail("C10: %s lacks healthy tasks and has no problem", s->o->name);
    }
}

/* The leader holds the alert "paused" for a canary, because earlier releases announced it under that name. */
static bool is_healthy(const struct view_service *s, const char *kind)
{
    return s == NULL ||
           (!is_updating(s->s) && !(awaits_promotion(s->s) && strcmp(kind, "paused") == 0) &&
            count_tasks(s, is_live) == count_tasks(s, is_serving));
}

void check_alerts(void)
{
    const Swarm__V1__Alerts *alerts = view_cluster(cluster.committed)->alerts;
    const struct alert_input sent = { .found = alerts->problems, .n_found = alerts->n_problems };
    const struct alert_input open = search();

    for (size_t i = 0; i < open.n_found; i++) {
        if (find(&sent, open.found[i]->key, NULL) == NULL)
            sim_fail("C8: the problem \"%s\" of %s has no alert", open.found[i]->kind,
                     open.found[i]->name);
    }
    for (size_t i = 0; i < sent.n_found; i++) {
        const Swarm__V1__AlertProblem *p = sent.found[i];

        if (p->ended_ms == 0 && find(&open, p->key, NULL) == NULL &&
            is_healthy(view_service(cluster.committed, p->key), p->kind))
            sim_fail("C8: the alert \"%s\" of %s is not resolved", p->kind, p->name);
    }
}

static void search_every_second(void *arg)
{
    (void)search();
    each_service(s)
    {
        if (!lacks_tasks(s) || record_of(s->o->key)->complete_ns == 0)
            record_of(s->o->key)->complete_ns = sim.now_ns;
    }
    (void)sim_post(NULL, SIM_S(1), search_every_second, arg);
}

static void on_findings_changed(void *arg)
{
    (void)arg;
}

void check_problems_start(void)
{
    static struct view_observer observer = { .on_change = on_change };

    view_observe(cluster.committed, &observer);
    monitor = problem_monitor_new(cluster.committed);
    findings = alert_findings_new(cluster.committed, monitor, on_findings_changed, NULL);
    search_every_second(NULL);
}
