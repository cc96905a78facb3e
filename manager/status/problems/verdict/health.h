/* SPDX-License-Identifier: Apache-2.0
 * health.h - whether a service works now, in one word, for "swarm status" and the visualizer. Pure.
 *
 * It has the input and the rules with which a deploy judges tasks and routes (verdict.h and wait.h of
 * common/rules/service). Unlike a problem it has no delay, and unlike a deploy it does not wait until a task has lasted. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_VERDICT_HEALTH_H
#define SWARM_MANAGER_STATUS_PROBLEMS_VERDICT_HEALTH_H

#include "manager/status/problems/failures.h"
#include "manager/status/problems/verdict/unconfirmed.h"

enum health {              /* from good to bad */
              HEALTH_IDLE, /* it is stopped, has 0 replicas, or runs on a schedule */
              HEALTH_COMPLETE,
              HEALTH_WORKING,
              HEALTH_UPDATING, /* all replicas work meanwhile */
              HEALTH_STARTING, /* a replica or a route does not work yet, and nothing has failed */
              HEALTH_UNKNOWN,  /* the node of a running task is not connected, or is unconfirmed */
              HEALTH_DEGRADED, /* something has failed, but a replica works */
              HEALTH_FAILING,  /* something has failed, and no replica works; or a route does not */
};

struct health_scan { /* {0} is empty */
    struct sw_verdict verdict;
    int64_t due_ms; /* when time alone may change the result; 0: never */

    /* private */
    const struct failures *failures;
    const struct unconfirmed *unconfirmed;
    uint64_t unproven; /* running tasks that may still be in their crash loop */
    bool has_failure, has_unknown, has_rebooting_node;
};

/** health_begin() - begin with @service, and forget the previous one. @failures: borrowed, and recounted.
 * @unconfirmed: borrowed; may be NULL. */
void health_begin(struct health_scan *h, const struct failures *failures,
                  const struct unconfirmed *unconfirmed, const struct view_service *service);
/** health_add() - add the tasks of the service, oldest first. @now_ms is of the wall clock. */
void health_add(struct health_scan *h, const struct view_task *t, int64_t now_ms);
/** health_finish() - call it once. @proxy_problem: from https_health_problem(). With routes, it reads all tasks again. */
enum health health_finish(struct health_scan *h, const struct view_service *service,
                          const char *proxy_problem, int64_t now_ms);
void health_fini(struct health_scan *h);
/** health_name() - static, as in the API. */
const char *health_name(enum health health);

#endif
