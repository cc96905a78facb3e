/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/job/manual_run.h"

#include "common/base/time.h"
#include "manager/view/each.h"
#include "manager/view/job/cron_history.h"
#include "manager/view/status.h"

/* A failed task stays wanted until the orchestrator has decided whether to restart it. */
static bool has_active_task(const struct view_service *s)
{
    service_each_task(t, s)
    {
        if (status_wanted(t->t) && !view_task_is_away(t) &&
            status_state(t->t) != SWARM__V1__TASK_STATE__TASK_COMPLETE)
            return true;
    }
    return false;
}

static bool has_completed_task(const struct view_service *s)
{
    service_each_task(t, s)
    {
        if (status_state(t->t) == SWARM__V1__TASK_STATE__TASK_COMPLETE)
            return true;
    }
    return false;
}

int manual_run_start(struct txn *x, const struct view_service *s, int64_t now_ns,
                     uint64_t *iteration, struct sw_err *err)
{
    const char *name = s->s->spec->annotations->name;
    struct cron_job job;
    bool scheduled = s->s->cron != NULL && cron_job_read(s->s->spec, &job);
    Swarm__V1__Service *edit;

    if (s->s->job_status == NULL && has_completed_task(s))
        return sw_err_set(err, SW_E_INVALID,
                          "service %s is not a job, so name a command to run, or repeat its own "
                          "command with \"swarm service restart %s\"",
                          name, name);
    if (s->s->job_status == NULL)
        return sw_err_set(err, SW_E_INVALID, "service %s is not a job, so name a command to run",
                          name);
    if (s->s->stopped_ns != 0)
        return sw_err_set(err, SW_E_CONFLICT, "job %s is stopped: start it first", name);
    if (scheduled ? cron_history_refusal(s->s->cron, &job) != NULL : has_active_task(s))
        return sw_err_set(err, SW_E_CONFLICT,
                          "job %s is already running: wait for the run to end, or %s the job", name,
                          scheduled ? "stop and start" : "restart");
    edit = txn_edit_service(x, s);
    edit->skipped_version = 0;
    if (scheduled) {
        cron_history_start(edit, &job, now_ns / SW_NS_PER_S, now_ns)->manual = true;
        cron_history_trim(edit->cron, job.settings.history, now_ns);
    } else {
        edit->job_status->iteration++;
        edit->job_status->last_execution_ns = (uint64_t)now_ns;
    }
    *iteration = edit->job_status->iteration;
    return 0;
}
