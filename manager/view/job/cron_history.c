/* SPDX-License-Identifier: Apache-2.0
 * cron_history.c - the records in Service.cron. Each list is bounded, because every firing writes
 * the whole service to the Raft log. */
#include "manager/view/job/cron_history.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "proto/pb.h"

#define MANUAL_KEEP_NS (60 * SW_NS_PER_S)

struct cron_outcome cron_outcome(Swarm__V1__CronRun__State state, Swarm__V1__CronRun__Cause cause,
                                 const char *fmt, ...)
{
    struct cron_outcome outcome = { .state = state, .cause = cause };
    va_list ap;

    va_start(ap, fmt);
    (void)vsnprintf(outcome.message, sizeof(outcome.message), fmt, ap);
    va_end(ap);
    sw_text_repair(outcome.message);
    return outcome;
}

Swarm__V1__CronRun *cron_history_find(const Swarm__V1__CronStatus *c, uint64_t iteration)
{
    for (size_t i = c->n_runs; iteration != 0 && i-- > 0;) {
        if (c->runs[i]->iteration == iteration)
            return c->runs[i];
    }
    return NULL;
}

size_t cron_history_running(const Swarm__V1__CronStatus *c)
{
    size_t n = 0;

    for (size_t i = 0; i < c->n_runs; i++)
        n += c->runs[i]->state == CRON_RUN(RUNNING);
    return n;
}

const char *cron_history_refusal(const Swarm__V1__CronStatus *c, const struct cron_job *job)
{
    size_t running = cron_history_running(c);

    if (running == 0 || job->settings.overlap == SW_CRON_REPLACE)
        return NULL;
    if (job->settings.overlap == SW_CRON_ALLOW)
        return running >= CRON_OVERLAPS_MAX ? "too many runs had not ended" : NULL;
    return "the previous run had not ended";
}

static void count(Swarm__V1__CronStatus *c, Swarm__V1__CronRun__State state)
{
    if (c->n_totals <= state) {
        sw_array_grow(c->totals, state, 1u);
        while (c->n_totals <= state)
            c->totals[c->n_totals++] = 0;
    }
    c->totals[state]++;
}

static void set_outcome(Swarm__V1__CronStatus *c, Swarm__V1__CronRun *run,
                        const struct cron_outcome *outcome)
{
    run->state = outcome->state;
    run->cause = outcome->cause;
    run->exit_code = outcome->exit_code;
    pb_set_string(&run->message, outcome->message);
    /* The firings of a stopped job must not trigger an alert on skipped runs. */
    if (run->state != CRON_RUN(SKIPPED) || run->cause != CRON_CAUSE(SERVICE_STOPPED))
        count(c, run->state);
}

static Swarm__V1__CronRun *append(Swarm__V1__CronStatus *c, int64_t scheduled_s)
{
    Swarm__V1__CronRun *run = pb_new(&swarm__v1__cron_run__descriptor);

    run->scheduled_s = run->last_scheduled_s = scheduled_s;
    pb_add(&c->n_runs, &c->runs, run);
    return run;
}

Swarm__V1__CronRun *cron_history_start(Swarm__V1__Service *s, const struct cron_job *job,
                                       int64_t scheduled_s, int64_t now_ns)
{
    const struct cron_outcome replaced =
        cron_outcome(CRON_RUN(STOPPED), CRON_CAUSE(REPLACED), "replaced by the next run");
    Swarm__V1__CronRun *run;

    for (size_t i = 0; job->settings.overlap == SW_CRON_REPLACE && i < s->cron->n_runs; i++) {
        if (s->cron->runs[i]->state == CRON_RUN(RUNNING))
            cron_history_end(s->cron, s->cron->runs[i]->iteration, &replaced, now_ns);
    }
    run = append(s->cron, scheduled_s);
    run->iteration = ++s->job_status->iteration;
    run->started_ns = s->job_status->last_execution_ns = (uint64_t)now_ns;
    return run;
}

void cron_history_end(Swarm__V1__CronStatus *c, uint64_t iteration,
                      const struct cron_outcome *outcome, int64_t now_ns)
{
    Swarm__V1__CronRun *run = cron_history_find(c, iteration);

    if (run == NULL)
        return;
    set_outcome(c, run, outcome);
    run->ended_ns = (uint64_t)now_ns;
    if (run->state == CRON_RUN(COMPLETE))
        c->last_success_ns = run->ended_ns;
}

void cron_history_add_not_run(Swarm__V1__CronStatus *c, const struct cron_job *job, int64_t first_s,
                              int64_t last_s, const struct cron_outcome *outcome)
{
    Swarm__V1__CronRun *run = c->n_runs > 0 ? c->runs[c->n_runs - 1] : NULL;

    if (run == NULL || run->state != outcome->state ||
        cron_job_next(job, c, run->last_scheduled_s) != first_s ||
        strcmp(run->message, outcome->message) != 0)
        run = append(c, first_s);
    run->last_scheduled_s = last_s;
    set_outcome(c, run, outcome);
}

/* The times between the two spans then count as fired, which errs on the side of not running. */
static void merge_oldest_spans(Swarm__V1__CronStatus *c)
{
    c->fired[1]->first_s = c->fired[0]->first_s;
    pb_free(c->fired[0]);
    c->n_fired--;
    memmove(c->fired, c->fired + 1, c->n_fired * sizeof(*c->fired));
}

void cron_history_mark_fired(Swarm__V1__CronStatus *c, const struct cron_job *job, int64_t time_s)
{
    Swarm__V1__CronSpan *span;
    size_t at = c->n_fired;

    while (at > 0 && c->fired[at - 1]->first_s > time_s)
        at--;
    if (at > 0 && cron_job_next(job, c, c->fired[at - 1]->last_s) == time_s) {
        c->fired[at - 1]->last_s = time_s;
        return;
    }
    span = pb_new(&swarm__v1__cron_span__descriptor);
    pb_add(&c->n_fired, &c->fired, span);
    span->first_s = time_s;
    span->last_s = time_s;
    memmove(c->fired + at + 1, c->fired + at, (c->n_fired - 1 - at) * sizeof(*c->fired));
    c->fired[at] = span;
    if (c->n_fired > CRON_SPANS_MAX)
        merge_oldest_spans(c);
}

void cron_history_trim(Swarm__V1__CronStatus *c, uint64_t keep, int64_t now_ns)
{
    uint64_t ended = 0;
    uint64_t not_run = 0;
    uint64_t manual = 0;

    c->last_success_ns = cron_job_last_success_ns(c); /* perhaps recorded by an earlier release */
    for (size_t i = c->n_runs; i-- > 0;) {
        Swarm__V1__CronRun *run = c->runs[i];

        if (run->state == CRON_RUN(RUNNING))
            continue;
        if (run->iteration != 0 ? ended++ < keep : ended < keep && not_run++ <= keep)
            continue;
        if (run->manual && llabs(now_ns - (int64_t)run->ended_ns) < MANUAL_KEEP_NS &&
            manual++ < CRON_OVERLAPS_MAX)
            continue;
        pb_free(run);
        c->n_runs--;
        memmove(c->runs + i, c->runs + i + 1, (c->n_runs - i) * sizeof(*c->runs));
    }
}
