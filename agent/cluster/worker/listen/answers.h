/* SPDX-License-Identifier: Apache-2.0
 * answers.h - makes the checks of one task (checks.h), and repeats each until its answer is good.
 *
 * It has no timer: the owner calls answers_step() with the ports that it has just listed. */
#ifndef SWARM_AGENT_CLUSTER_WORKER_LISTEN_ANSWERS_H
#define SWARM_AGENT_CLUSTER_WORKER_LISTEN_ANSWERS_H

#include "agent/cluster/worker/listen/checks.h"

struct ctr;
struct answers; /* opaque */

struct answers_input { /* all borrowed for the call */
    const struct ctr *ctr;
    const char *libexec_dir; /* nullptr: routes with TLS are not asked */
    const Swarm__V1__AssignedTask *task;
    const Swarm__V1__TaskStatus *status;
    const struct ctr_listening *found;
    int64_t now_ns; /* monotonic */
    bool
        is_unhealthy; /* its health check has not passed yet, so a status 5xx does not count as lasting */
};

struct answers_result {                            /* borrowed until the next step */
    Swarm__V1__TaskAnswer *v[SW_TASK_ANSWERS_MAX]; /* SW_ANSWER_LATE where none has arrived yet */
    size_t n;
    bool is_complete; /* each has arrived, or has been awaited for SW_ANSWER_SILENT_NS */
    bool is_final;    /* nothing is in progress or will be repeated */
    int64_t next_ns;  /* when the next step is due; INT64_MAX: after the next answer */
};

/** answers_new() - @on_answer is called on the loop when a step is due because an answer has arrived. */
struct answers *answers_new(void (*on_answer)(void *arg), void *arg);
/** answers_step() - begin the checks that are due. */
void answers_step(struct answers *all, const struct answers_input *in, struct answers_result *out);
/** answers_free() - cancel the checks in progress. @all may be nullptr. */
void answers_free(struct answers *all);

#endif
