/* SPDX-License-Identifier: Apache-2.0
 * outcomes.h - finds the routes on which nearly all requests fail. Pure.
 *
 * The counts of all proxies are added up, because one of them may get only the requests for a broken
 * page. Only a route with recent failures has state, and only the begin and the end of a problem cause
 * a write. */
#ifndef SWARM_MANAGER_HTTPS_POLICY_OUTCOMES_H
#define SWARM_MANAGER_HTTPS_POLICY_OUTCOMES_H

#include "manager/https/policy/table.h"

#define ROUTE_OUTCOMES_CAUSE "requests" /* RouteStatus.cause */

struct route_outcomes { /* the owner sets all but @by_name; all are borrowed */
    const struct view *view;
    const struct route_table *table;
    /** changed() - the result of route_outcomes_problem() has changed for a route of @service. */
    void (*changed)(void *arg, uint64_t service);
    void *arg;
    struct sw_map by_name;
};

/** route_outcomes_load() - continue the problems that the previous leader has stored. */
void route_outcomes_load(struct route_outcomes *all);
/** route_outcomes_add() - count the requests in @report, which is borrowed. */
void route_outcomes_add(struct route_outcomes *all, const Swarm__V1__HttpsReport *report);
/** route_outcomes_evaluate() - end an interval. Call it every 10 s, when the table has no pending work. */
void route_outcomes_evaluate(struct route_outcomes *all);
/** route_outcomes_problem() - why the route @name fails, borrowed until the next interval; or NULL. */
const char *route_outcomes_problem(const struct route_outcomes *all, const char *name);
void route_outcomes_fini(struct route_outcomes *all);

#endif
