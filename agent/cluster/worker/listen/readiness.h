/* SPDX-License-Identifier: Apache-2.0
 * readiness.h - whether a new task does what its predecessor did, and may get connections. Pure.
 *
 * The worker's README has the rules as a table. */
#ifndef SWARM_AGENT_CLUSTER_WORKER_LISTEN_READINESS_H
#define SWARM_AGENT_CLUSTER_WORKER_LISTEN_READINESS_H

#include "agent/cluster/worker/listen/answers.h"
#include "common/base/buf.h"

struct readiness_input { /* all borrowed for the call */
    const Swarm__V1__AssignedTask *task;
    const Swarm__V1__TaskStatus *status;
    const struct ctr_listening *found;
    const struct answers_result *answers; /* nullptr if it has not been asked */
    int64_t age_ns;                       /* of its process */
    bool has_health_check;
};

struct readiness {
    enum sw_task_reason reason; /* why it must wait; SW_REASON_NONE if it is ready */
    struct sw_buf text;         /* for its error, or if it is ready, what it has not done in time */
    bool lacks_port;            /* one that it has been waited for in vain */
};

/** readiness_applies() - true if a new process of @t has anything to wait for. @s: its status, or nullptr. */
bool readiness_applies(const Swarm__V1__AssignedTask *t, const Swarm__V1__TaskStatus *s);
/** readiness_needs_answers() - true if the task is to be asked now. @in->answers is not read. */
bool readiness_needs_answers(const struct readiness_input *in);
/** readiness_judge() - @out: all zero; the caller releases its text. */
void readiness_judge(const struct readiness_input *in, struct readiness *out);

#endif
