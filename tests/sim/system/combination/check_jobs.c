/* SPDX-License-Identifier: Apache-2.0
 * check_jobs.c - without faults, every job that is due runs, and its runs end (C6). */
#include <string.h>

#include "proto/pb.h"
#include "tests/sim/oracle_dependency.h"
#include "tests/sim/system/combination/check.h"
#include "tests/sim/system/combination/spec.h"
#include "tests/sim/system/combination/state.h"

/* The runs of one job since check_jobs_reset(). */
struct record {
    uint64_t earlier_iteration;
    unsigned nodes; /* SW_BIT() of each host that has started or rejected a task */
    bool ended;     /* one of them has */
};

static struct sw_map records; /* by the key of the service */

static void record_task(struct record *r, const struct view_task *t)
{
    if (t->t->job_iteration <= r->earlier_iteration ||
        (!oracle_has_started(t->t) && !has_failed(t->t)))
        return;
    for (unsigned i = 0; i < cluster.n_nodes; i++)
        r->nodes |= node_object(cluster.nodes[i]) == t->node ? SW_BIT(i) : 0;
}

static void record_runs(struct record *r, const Swarm__V1__CronStatus *c)
{
    for (size_t i = 0; c != NULL && i < c->n_runs; i++)
        r->ended |=
            c->runs[i]->iteration > r->earlier_iteration && c->runs[i]->state != RUN(RUNNING);
}

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    const struct view_task *t = c->kind == VIEW_TASK ? view_task(v, c->key) : NULL;
    struct record *r = sw_map_get(&records, t != NULL ? t->t->service : c->key);

    (void)arg;
    if (r == NULL || c->after == NULL)
        return;
    if (t != NULL)
        record_task(r, t);
    else
        record_runs(r, ((const Swarm__V1__Service *)c->after)->cron);
}

void check_jobs_start(void)
{
    static struct view_observer observer = { .on_change = on_change };

    view_observe(cluster.committed, &observer);
}

void check_jobs_reset(void)
{
    each_service(s)
    {
        struct record *r = sim_alloc(sizeof(*r));

        r->earlier_iteration = s->s->job_status != NULL ? s->s->job_status->iteration : 0;
        sw_map_set(&records, s->o->key, r);
    }
}

static bool hangs(const struct view_task *t)
{
    return is_serving(t) && strstr(task_image(t), "hangs") != NULL;
}

static bool has_completed(const struct view_task *t)
{
    return t->t->job_iteration == t->service->s->job_status->iteration &&
           status_state(t->t) == TASK_STATE(COMPLETE);
}

static bool was_given_up(const struct view_task *t)
{
    return t->t->job_iteration == t->service->s->job_status->iteration && !is_live(t) &&
           !has_completed(t) && t->service->s->spec->task->restart != NULL;
}

static void check_single_run(const struct view_service *s)
{
    const Swarm__V1__ServiceSpec *spec = s->s->spec;

    if (is_bad_image(service_image(s->s)) || count_tasks(s, is_blocked) > 0)
        return;
    if (count_tasks(s, is_live) > 0)
        sim_fail("C6: the job %s does not end", s->o->name);
    if (spec->mode_case == SWARM__V1__SERVICE_SPEC__MODE_REPLICATED_JOB &&
        count_tasks(s, has_completed) + count_tasks(s, was_given_up) <
            spec->replicated_job->total_completions)
        sim_fail("C6: the job %s lacks completions", s->o->name);
}

/* True if the task of a new run would be blocked like @t. */
static bool blocks_any_run(const struct view_task *t)
{
    if (is_live(t) && t->t->restart_wait[0] != '\0' && !dependencies_are_met(t->service))
        return true;
    return !is_global_job(t->service->s) && is_blocked(t) &&
           pb_equal(view_task_spec(t, NULL), t->service->s->spec->task);
}

static void check_nodes(const struct view_service *s, const struct record *r)
{
    for (unsigned i = 0; i < cluster.n_nodes; i++) {
        if ((is_global_job(s->s) ? r->nodes & SW_BIT(i) : r->nodes) == 0 &&
            node_fits(cluster.nodes[i], s, s->s->spec->task))
            sim_fail("C6: the job %s is due and does not run, although it fits on %s", s->o->name,
                     cluster.nodes[i]->host.name);
    }
}

static void check_schedule(const struct view_service *s)
{
    const struct record *r = sw_map_get(&records, s->o->key);
    const int64_t limit_ns = SIM_S(label_number(s->s, "swarm.cron.timeout"));

    if (limit_ns != 0 && oldest_run_ns(s->s) > limit_ns + SIM_S(2))
        sim_fail("C6: a run of %s exceeds its time limit", s->o->name);
    /* Nothing ends such a run. By this time, C8 requires a problem for the skipped ones. */
    if (count_tasks(s, hangs) + count_tasks(s, blocks_any_run) > 0 &&
        oldest_run_ns(s->s) > 3 * SIM_S(SPEC_PERIOD_MAX_S))
        return;
    if (dependencies_are_met(s))
        check_nodes(s, r);
    if (!r->ended)
        sim_fail("C6: the job %s is due, and no new run of it ends", s->o->name);
}

void check_jobs(void)
{
    each_service(s)
    {
        if (s->s->job_status == NULL || s->s->stopped_ns != 0)
            continue;
        if (s->s->cron != NULL)
            check_schedule(s);
        else
            check_single_run(s);
    }
}
