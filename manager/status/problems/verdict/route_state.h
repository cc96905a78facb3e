/* SPDX-License-Identifier: Apache-2.0
 * route_state.h - the state of the HTTPS routes of a service. Pure.
 *
 * The stored status (manager/https/policy/status.h) is completed with what follows from the tasks. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_VERDICT_ROUTE_STATE_H
#define SWARM_MANAGER_STATUS_PROBLEMS_VERDICT_ROUTE_STATE_H

#include <jansson.h>

#include "common/rules/service/wait.h"
#include "manager/view/view.h"

/** route_state_json() - the elements of GET /routes for @s. If it has any, the time is
 * proportional to its tasks. @proxy_problem: from https_health_problem(). Release with json_decref(). */
json_t *route_state_json(const struct view *v, const struct view_service *s,
                         const char *proxy_problem);
/** route_state_input() - describe one such element for wait.h. The texts are borrowed from it. */
struct sw_wait_route route_state_input(const json_t *route, int64_t now_ms);

#endif
