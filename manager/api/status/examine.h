/* SPDX-License-Identifier: Apache-2.0
 * examine.h - the tasks of the view as the input of a verdict, for GET /services/{id}/verdict and for the
 * verdict on a stack. problem_monitor_recount() must have finished. */
#ifndef SWARM_MANAGER_API_STATUS_EXAMINE_H
#define SWARM_MANAGER_API_STATUS_EXAMINE_H

#include "common/rules/service/verdict.h"
#include "manager/api/api_priv.h"

/** examine_task() - add @t to @v. Failures count from the wall-clock time @since_ms; with 0, those of a present
 * crash loop do. Return: the work done beyond that for one object, in the units of list.h. */
size_t examine_task(const struct api *a, const struct view_task *t, int64_t since_ms,
                    struct sw_verdict *v);
/** examine_describe() - append the reason for the state of @v, which has been finished. */
void examine_describe(const struct api *a, const struct sw_verdict *v, struct sw_buf *out);
/** examine_task_json() - the task with @key as in the API. Return: for json_decref(); NULL if there is none. */
json_t *examine_task_json(const struct api *a, uint64_t key);

#endif
