/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/runs.h"

#include "manager/status/problems/object_state.h"
#include "manager/view/cron_job.h"
#include "manager/view/job/cron_history.h"

static bool is_due_to_stop(const Swarm__V1__CronRun *run)
{
    return run->cause == CRON_CAUSE(SERVICE_STOPPED);
}

const Swarm__V1__CronRun *runs_failed(const Swarm__V1__Service *s)
{
    const Swarm__V1__CronRun *run = s->cron != NULL ? cron_job_last_ended(s->cron) : NULL;

    return run != NULL && run->state != CRON_RUN(COMPLETE) && !is_due_to_stop(run) ? run : NULL;
}

bool runs_is_active(const Swarm__V1__Service *s, uint64_t iteration)
{
    for (size_t i = 0; s->cron != NULL && i < s->cron->n_runs; i++) {
        if (s->cron->runs[i]->iteration == iteration &&
            s->cron->runs[i]->state == CRON_RUN(RUNNING))
            return true;
    }
    return false;
}

/* Return: the record of firings without a run that no later record supersedes; or NULL. */
static const Swarm__V1__CronRun *find_skipped(const Swarm__V1__CronStatus *c)
{
    const Swarm__V1__CronRun *ended = cron_job_last_ended(c);
    int64_t stopped_ms = ended != NULL && is_due_to_stop(ended) ? state_ms(ended->ended_ns) : 0;

    for (size_t i = c->n_runs; i-- > 0;) {
        const Swarm__V1__CronRun *run = c->runs[i];

        /* After an outage, one run makes up for all the firings that were missed. */
        if (run->state == CRON_RUN(RUNNING) ||
            (run->state == CRON_RUN(MISSED) && i + 1 < c->n_runs))
            continue;
        if (run->iteration != 0 || is_due_to_stop(run) ||
            run->last_scheduled_s * 1000 <= stopped_ms)
            return NULL;
        return run;
    }
    return NULL;
}

int64_t runs_skipped_ms(const Swarm__V1__Service *s, struct sw_buf *why)
{
    const Swarm__V1__CronRun *run;
    struct cron_job job;

    if (s->cron == NULL || !cron_job_read(s->spec, &job))
        return 0;
    if (job.suspended) {
        sw_buf_puts(why, "its schedule is suspended because of an invalid label or time zone");
        return state_ms(s->meta->updated_ns);
    }
    run = find_skipped(s->cron);
    if (run != NULL) {
        sw_buf_puts(why, run->message);
        return run->scheduled_s * 1000;
    }
    if (job.settings.overlap != SW_CRON_WAIT || cron_history_running(s->cron) == 0)
        return 0;
    /* A firing that waits has no record. It is lost as soon as the next one is due. */
    sw_buf_puts(why, "the previous run had not ended");
    return cron_job_next(&job, s->cron, cron_job_next(&job, s->cron, s->cron->cursor_s)) * 1000;
}
