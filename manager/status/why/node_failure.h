/* SPDX-License-Identifier: Apache-2.0
 * node_failure.h - the report on what the failure of each ready node would affect, as JSON, for
 * GET /nodes/failure/impact. The manual describes the members under "swarm doctor". */
#ifndef SWARM_MANAGER_STATUS_WHY_NODE_FAILURE_H
#define SWARM_MANAGER_STATUS_WHY_NODE_FAILURE_H

#include "manager/service/scheduler/scheduler.h"
#include "manager/status/why/report.h"

struct node_failure; /* opaque */

/** node_failure_new() - both arguments are borrowed until node_failure_free(). */
struct node_failure *node_failure_new(const struct view *v, const struct why_options *o);
void node_failure_free(struct node_failure *r);
/** node_failure_step() - like why_report_step(). @s must follow the view (inspect.h).
 * Return: WHY_MORE; 0; SW_E_UNAVAILABLE if the images on the nodes are not known. */
[[nodiscard]] int node_failure_step(struct node_failure *r, struct scheduler *s,
                                    struct sw_buf *json, struct sw_err *err);

#endif
