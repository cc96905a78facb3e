/* SPDX-License-Identifier: Apache-2.0
 * failure.c - the text of UpdateStatus.failure.
 *
 * It quotes the error of a task, because that task is soon deleted. Like the error itself, it must
 * pass manager/status/problems/redact.h before it reaches somebody who may not read the specification. */
#include <stdio.h>

#include "common/base/text.h"
#include "common/base/time.h"
#include "manager/service/orchestrator/step.h"
#include "manager/view/each.h"

void failure_of_task(const Swarm__V1__Task *t, char out[FAILURE_MAX])
{
    const Swarm__V1__TaskStatus *s = t != NULL ? t->status : NULL;

    if (s != NULL && s->err[0] != '\0')
        (void)snprintf(out, FAILURE_MAX, "%s", s->err);
    else if (s != NULL && s->state == SWARM__V1__TASK_STATE__TASK_COMPLETE)
        (void)snprintf(out, FAILURE_MAX, "task: exit 0: the command must keep running");
    else if (s != NULL && s->has_exit_code)
        (void)snprintf(out, FAILURE_MAX, "task: non-zero exit (%d)", (int)s->exit_code);
    else
        (void)snprintf(out, FAILURE_MAX, "the task has reported no error");
    sw_text_repair(out);
}

/* Return: the error of the newest task of the current specification that has one, or NULL. */
static const char *latest_error(struct orch_step *x, struct svc *s)
{
    const struct view_service *vs = view_service(x->view, s->key);
    const Swarm__V1__Task *latest = NULL;

    step_spend(x, vs->n_tasks);
    service_each_task(vt, vs)
    {
        if (vt->t->status != NULL && vt->t->status->err[0] != '\0' &&
            (latest == NULL || vt->t->meta->key > latest->meta->key) &&
            (status_wanted(vt->t) || vt->t->spec_version == s->msg->spec_version) &&
            relation_is_clean(x, s, vt))
            latest = vt->t;
    }
    return latest != NULL ? latest->status->err : NULL;
}

void failure_of_deadline(struct orch_step *x, struct svc *s, char out[FAILURE_MAX])
{
    const char *error = latest_error(x, s);
    char duration[SW_DURATION_MAX];

    sw_duration_format(s->update_settings.deadline_ns, duration);
    (void)snprintf(out, FAILURE_MAX, "deadline of %s exceeded%s%s", duration,
                   error != NULL ? ": " : "", error != NULL ? error : "");
    sw_text_repair(out);
}
