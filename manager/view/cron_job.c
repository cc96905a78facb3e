/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/cron_job.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "manager/view/service_labels.h"
#include "proto/pb.h"

static bool read_schedule(const Swarm__V1__ServiceSpec *spec, struct cron_job *out)
{
    const struct sw_labels labels = service_labels(spec);
    const Swarm__V1__TimeZone *z;
    struct sw_label_err ignored;

    if (sw_cron_parse(&labels, &out->settings, &ignored) < 0)
        return false;
    out->zone = (struct sw_zone){ .rule = out->settings.rule };
    if (out->settings.zone_name[0] == '\0')
        return true;
    z = spec->time_zone;
    if (z == NULL || z->n_offsets_s != z->n_transitions_s)
        return false;
    out->zone.n = z->n_transitions_s;
    out->zone.transitions_s = z->transitions_s;
    out->zone.offsets_s = z->offsets_s;
    return sw_zone_rule_parse(z->rule, &out->zone.rule);
}

/* Without a schedule a job runs at once, which a mistake in a label must not cause. */
bool cron_job_read(const Swarm__V1__ServiceSpec *spec, struct cron_job *out)
{
    const struct sw_labels labels = service_labels(spec);

    if ((labels.mode != SW_SERVICE_REPLICATED_JOB && labels.mode != SW_SERVICE_GLOBAL_JOB) ||
        sw_label_get(&labels, SW_CRON) == NULL)
        return false;
    out->suspended = false;
    if (!read_schedule(spec, out)) {
        int64_t history = sw_setting_value(SW_CRON_HISTORY, sw_label_get(&labels, SW_CRON_HISTORY));

        *out = (struct cron_job){ .settings.history = (uint64_t)history, .suspended = true };
    }
    out->timeout_ns = sw_setting_value(SW_CRON_TIMEOUT, sw_label_get(&labels, SW_CRON_TIMEOUT));
    return true;
}

int64_t cron_job_next(const struct cron_job *job, const Swarm__V1__CronStatus *status,
                      int64_t after_s)
{
    int64_t next_s = sw_schedule_next(&job->settings.schedule, &job->zone, after_s);

    for (size_t i = 0; i < status->n_fired; i++) {
        const Swarm__V1__CronSpan *span = status->fired[i];

        if (next_s >= span->first_s && next_s <= span->last_s)
            next_s = sw_schedule_next(&job->settings.schedule, &job->zone, span->last_s);
    }
    return next_s;
}

static bool same_label(const Swarm__V1__ServiceSpec *a, const Swarm__V1__ServiceSpec *b,
                       const char *key)
{
    const char *x = view_label(a->annotations, key);
    const char *y = view_label(b->annotations, key);

    return x == NULL || y == NULL ? x == y : strcmp(x, y) == 0;
}

void cron_job_respecify(Swarm__V1__Service *s, const Swarm__V1__ServiceSpec *was, int64_t now_ns)
{
    struct cron_job job;

    if (!cron_job_read(s->spec, &job)) {
        pb_free(sw_steal(s->cron));
        return;
    }
    if (s->cron != NULL && was != NULL && same_label(s->spec, was, SW_CRON) &&
        same_label(s->spec, was, SW_CRON_TIMEZONE) && read_schedule(was, &job))
        return; /* a firing that is due stays due */
    if (s->cron == NULL)
        s->cron = pb_new(&swarm__v1__cron_status__descriptor);
    s->cron->cursor_s = now_ns / SW_NS_PER_S;
}

uint64_t cron_job_last_success_ns(const Swarm__V1__CronStatus *status)
{
    /* The records come first, because earlier releases stored only those. */
    for (size_t i = status->n_runs; i-- > 0;) {
        if (status->runs[i]->state == CRON_RUN(COMPLETE))
            return SW_MAX(status->runs[i]->ended_ns, status->last_success_ns);
    }
    return status->last_success_ns;
}

const Swarm__V1__CronRun *cron_job_last_ended(const Swarm__V1__CronStatus *status)
{
    for (size_t i = status->n_runs; i-- > 0;) {
        if (status->runs[i]->iteration != 0 && status->runs[i]->state != CRON_RUN(RUNNING))
            return status->runs[i];
    }
    return NULL;
}

const char *cron_job_state_name(Swarm__V1__CronRun__State state)
{
    static const char *const names[] = {
        [CRON_RUN(RUNNING)] = "running", [CRON_RUN(COMPLETE)] = "complete",
        [CRON_RUN(FAILED)] = "failed",   [CRON_RUN(STOPPED)] = "stopped",
        [CRON_RUN(SKIPPED)] = "skipped", [CRON_RUN(MISSED)] = "missed",
    };

    return (size_t)state < SW_ARRAY_LEN(names) ? names[state] : "unknown";
}

/* A run that timed out or lost its node has no failed task that would show the reason. */
static void explain_failure(const Swarm__V1__CronRun *run, struct sw_buf *out)
{
    if (run != NULL && run->state == CRON_RUN(FAILED))
        sw_buf_printf(out, "Run %llu failed: %s. ", (unsigned long long)run->iteration,
                      run->message);
}

void cron_job_explain(const struct view *v, const struct view_service *s, int64_t now_ns,
                      struct sw_buf *out)
{
    char text[SW_RFC3339_MAX];
    struct cron_job job;
    int64_t next_ns;

    (void)v;
    if (s->s->cron == NULL || s->s->stopped_ns != 0 || !cron_job_read(s->s->spec, &job))
        return;
    if (job.suspended) {
        sw_buf_puts(out, "The job does not run, because a swarm.cron label is invalid.");
        return;
    }
    explain_failure(cron_job_last_ended(s->s->cron), out);
    next_ns = cron_job_next(&job, s->s->cron, s->s->cron->cursor_s) * SW_NS_PER_S;
    sw_rfc3339(next_ns, text);
    if (next_ns <= now_ns && job.settings.overlap == SW_CRON_WAIT)
        sw_buf_printf(out, "The run scheduled for %s waits for the previous one to end.", text);
    else
        sw_buf_printf(out, "The next run is scheduled for %s.", text);
}
