/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/state/consensus/job.h"

#include "manager/state/consensus/core.h"

bool cons_job_start(struct consensus *c, struct cons_job *job, cons_job_fn *work, cons_job_fn *done)
{
    if (c->closing)
        return false;
    *job = (struct cons_job){ .work = work, .done = done };
    if (c->queue_job == NULL)
        return cons_compat_queue_job(c, job);
    c->queue_job(c->disk, job);
    return true;
}
