/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/consensus/job.h"

#include "manager/consensus/core.h"

#ifndef RAFT_VERSION_NUMBER
static int on_work(struct raft_io_async_work *req)
{
    struct cons_job *job = req->data;

    job->work(job);
    return 0;
}

static void on_done(struct raft_io_async_work *req, int status)
{
    struct cons_job *job = req->data;

    job->ran = status == 0;
    job->done(job);
}
#endif

bool cons_job_start(struct consensus *c, struct cons_job *job, cons_job_fn *work, cons_job_fn *done)
{
    if (c->closing)
        return false;
    *job = (struct cons_job){ .work = work, .done = done };
#ifdef RAFT_VERSION_NUMBER
    /* This version of libraft has no worker threads. */
    work(job);
    job->ran = true;
    done(job);
    return true;
#else
    job->req.data = job;
    job->req.work = on_work;
    return c->disk->async_work(c->disk, &job->req, on_done) == 0;
#endif
}
