/* SPDX-License-Identifier: Apache-2.0
 * task_usage.h - asks a node for the usage of its tasks (private to the folder).
 *
 * A session has at most one unanswered request. A report is accepted only as the answer to it, and
 * only with as many entries. That bounds the work of a node in one turn of its loop, and what a
 * faulty node can make the leader do. */
#ifndef SWARM_MANAGER_DISPATCHER_TASK_USAGE_H
#define SWARM_MANAGER_DISPATCHER_TASK_USAGE_H

#include "manager/view/key_queue.h"
#include "swarm/v1/dispatcher.pb-c.h"

#define TASK_USAGE_PER_REQUEST 64
#define TASK_USAGE_QUEUE_MAX   4096

struct session;

struct task_usage {    /* part of a session; zeroed at first */
    struct keys queue; /* keys of the tasks that have yet to be requested */
    size_t requested;  /* tasks in the unanswered request */
};

/** task_usage_clear() - the session has ended; this frees the queue. */
void task_usage_clear(struct task_usage *u);
/** task_usage_fill() - put the next request, if one is due, into @down, which owns it. */
void task_usage_fill(struct task_usage *u, Swarm__V1__SessionDown *down);
/** task_usage_on_report() - pass @report (borrowed) to dispatcher_options.on_usage(). */
void task_usage_on_report(struct session *s, const Swarm__V1__TaskUsageReport *report);

#endif
