/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/codec/cron_json.h"

#include "common/base/time.h"
#include "manager/api/api_priv.h"
#include "manager/status/problems/object_state.h"
#include "manager/view/cron_job.h"

static void set_seconds(json_t *o, const char *name, int64_t time_s)
{
    api_set_time(o, name, (uint64_t)(time_s * SW_NS_PER_S));
}

static json_t *run_json(const Swarm__V1__CronRun *run)
{
    json_t *o = json_pack("{s:s}", "State", cron_job_state_name(run->state));

    set_seconds(o, "ScheduledAt", run->scheduled_s);
    if (run->last_scheduled_s != run->scheduled_s)
        set_seconds(o, "LastScheduledAt", run->last_scheduled_s);
    if (run->iteration != 0) {
        (void)json_object_set_new(o, "JobIteration",
                                  json_pack("{s:I}", "Index", (json_int_t)run->iteration));
        api_set_time(o, "StartedAt", run->started_ns);
    }
    api_put_time(o, "EndedAt", run->ended_ns);
    api_put_flag(o, "Manual", run->manual);
    api_put_flag(o, "TimedOut", run->cause == CRON_CAUSE(TIMED_OUT));
    state_put_int(o, "ExitCode", run->exit_code);
    api_put_string(o, "Message", run->message);
    return o;
}

/* Docker's client waits for a job until its tasks have completed, which could take until next year.
 * The one other thing that ends its wait without an error is an update that has completed
 * (docker/cli, cli/command/service/progress). That is true here: the specification applies from
 * the next run on, and no task has to be replaced. */
static json_t *completed_update_json(const Swarm__V1__Service *s, bool suspended)
{
    json_t *o = json_pack("{s:s,s:s}", "State", "completed", "Message",
                          suspended ? "the job has an invalid schedule" : "the job is scheduled");

    api_set_time(o, "StartedAt", s->meta->updated_ns);
    api_set_time(o, "CompletedAt", s->meta->updated_ns);
    return o;
}

void cron_json_add(json_t *service, const Swarm__V1__Service *s)
{
    struct cron_job job;
    json_t *status;
    json_t *runs;

    if (s->cron == NULL || !cron_job_read(s->spec, &job))
        return;
    runs = json_array();
    for (size_t i = 0; i < s->cron->n_runs; i++)
        (void)json_array_append_new(runs, run_json(s->cron->runs[i]));
    status = json_pack("{s:o}", "Runs", runs);
    api_put_time(status, "LastSuccessAt", cron_job_last_success_ns(s->cron));
    if (s->stopped_ns == 0 && !job.suspended)
        set_seconds(status, "NextRunAt", cron_job_next(&job, s->cron, s->cron->cursor_s));
    (void)json_object_set_new(service, "CronStatus", status);
    (void)json_object_set_new(service, "UpdateStatus", completed_update_json(s, job.suspended));
}
