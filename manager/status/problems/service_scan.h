/* SPDX-License-Identifier: Apache-2.0
 * service_scan.h - find the problems of one service, from the service and its tasks. Pure.
 *
 * The caller calls service_scan_begin(), sets the inputs, passes each task of the service to
 * service_scan_task(), and then calls service_scan_finish().
 * It may change the inputs between those calls. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_SERVICE_SCAN_H
#define SWARM_MANAGER_STATUS_PROBLEMS_SERVICE_SCAN_H

#include <jansson.h>

#include "common/base/buf.h"
#include "common/rules/task_status.h"
#include "manager/status/problems/diverged.h"
#include "manager/status/problems/failures.h"

/* Replicas of one service that have the same kind of problem. */
struct replica_group {
    json_t *replicas;
    int64_t count;
    int64_t failures;
    int64_t since_ms;
    int64_t last_ms;
    struct sw_buf error;        /* from the latest failure */
    enum sw_task_reason reason; /* for @error, of a task that waits */
    uint64_t task;              /* the key of that task */
    int exit_code;
    bool completed; /* the latest failure was an exit with 0 */
};

/* All zero is an empty scan. */
struct service_scan {
    /* Inputs; the pointers are borrowed. */
    const struct view *view;
    struct failures *failures; /* already swept for this service */
    struct diverged_index *diverged;
    int64_t now_ms;
    size_t max_replicas; /* how many replicas one problem lists */

    /* Results. A time of 0 means never. */
    int64_t due_ms; /* when the problems change by themselves */
    int64_t
        stalled_ms;  /* when a task or replica that is probably just starting becomes a problem */
    size_t steps;    /* work done apart from the tasks, in objects */
    bool has_outage; /* it has had too few healthy tasks for too long, or is unavailable */

    struct sw_verdict verdict;
    uint64_t running_in_loop; /* replicas */
    bool waits_for_down_node;
    struct replica_group loop, failed, waiting;
    struct replica_group latest; /* only the error of the latest failure */
};

void service_scan_begin(struct service_scan *s, const struct view_service *v);
void service_scan_task(struct service_scan *s, const struct view_task *task);
/** service_scan_finish() - append the problems of @v to @list (entry.h). */
void service_scan_finish(struct service_scan *s, json_t *list, const struct view_service *v);
/** service_scan_clear() - release what @s holds, and make it empty. */
void service_scan_clear(struct service_scan *s);

/** service_scan_update_has_problem() - its update is paused by a failure, or was rolled back after one. */
bool service_scan_update_has_problem(const Swarm__V1__Service *service);

#endif
