/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/service/task_counts.h"

#include "manager/api/codec/task_json.h"
#include "manager/view/job/cron_history.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"

void task_counts_add(struct task_counts *c, const struct view_task *t)
{
    const Swarm__V1__JobStatus *job = t->service->s->job_status;
    Swarm__V1__TaskState desired = api_task_desired(t);
    Swarm__V1__TaskState state = status_current_state(t->t);
    bool wanted = desired == SWARM__V1__TASK_STATE__TASK_RUNNING ||
                  (desired == SWARM__V1__TASK_STATE__TASK_COMPLETE && job != NULL);

    c->running += wanted && state == SWARM__V1__TASK_STATE__TASK_RUNNING;
    c->desired += wanted && state <= SWARM__V1__TASK_STATE__TASK_RUNNING;
    c->completed += state == SWARM__V1__TASK_STATE__TASK_COMPLETE && job != NULL &&
                    t->t->job_iteration == job->iteration;
}

uint64_t task_counts_desired(const struct task_counts *c, const Swarm__V1__Service *s)
{
    if (s->stopped_ns != 0 || (s->cron != NULL && cron_history_running(s->cron) == 0))
        return 0;
    if (mode_is_replicated(s->spec))
        return s->spec->replicated->replicas;
    if (mode_is_replicated_job(s->spec))
        return s->spec->replicated_job->max_concurrent; /* also when all is done */
    return c->desired;
}
