/* SPDX-License-Identifier: Apache-2.0
 * job.h - run a function on a worker thread. Closing the member waits for it. */
#ifndef SWARM_MANAGER_STATE_CONSENSUS_JOB_H
#define SWARM_MANAGER_STATE_CONSENSUS_JOB_H

#include "manager/state/consensus/compat.h"

struct consensus;
struct cons_job;

typedef void cons_job_fn(struct cons_job *job);

struct cons_job {
    cons_compat_work req;
    cons_job_fn *work;
    cons_job_fn *done;
    bool ran; /* false in done() if the disk half closed first */
};

/** cons_job_start() - call @work on a worker thread and then @done on the loop. @job is borrowed
 * until then. Return: false if consensus is closing or memory ran out; neither is called then. */
bool cons_job_start(struct consensus *c, struct cons_job *job, cons_job_fn *work,
                    cons_job_fn *done);

#endif
