/* SPDX-License-Identifier: Apache-2.0
 * cron_history.c - the records in Service.cron. Each list is bounded, because every firing writes
 * the whole service to the Raft log. */
#include "manager/view/job/cron_history.h"

#include <string.h>

#include "proto/pb.h"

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

void cron_history_add(Swarm__V1__CronStatus *c, const Swarm__V1__CronRun *run)
{
    Swarm__V1__CronRun *last = c->n_runs > 0 ? c->runs[c->n_runs - 1] : NULL;

    if (run->iteration == 0 && last != NULL && last->state == run->state &&
        last->last_scheduled_s < run->scheduled_s && strcmp(last->message, run->message) == 0) {
        last->last_scheduled_s = run->last_scheduled_s;
        return;
    }
    pb_add(&c->n_runs, &c->runs, pb_clone(run));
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

void cron_history_trim(Swarm__V1__CronStatus *c, uint64_t keep)
{
    uint64_t ended = 0;
    uint64_t not_run = 0;

    for (size_t i = c->n_runs; i-- > 0;) {
        Swarm__V1__CronRun *run = c->runs[i];

        if (run->state == CRON_RUN(RUNNING))
            continue;
        if (run->iteration != 0 ? ended++ < keep : ended < keep && not_run++ <= keep)
            continue;
        pb_free(run);
        c->n_runs--;
        memmove(c->runs + i, c->runs + i + 1, (c->n_runs - i) * sizeof(*c->runs));
    }
}
