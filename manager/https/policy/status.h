/* SPDX-License-Identifier: Apache-2.0
 * status.h - derive Service.routes: why each route does not work, and what to do. Pure.
 *
 * Missing tasks are left out. They change too often to be stored, and already are problems of their
 * service. */
#ifndef SWARM_MANAGER_HTTPS_POLICY_STATUS_H
#define SWARM_MANAGER_HTTPS_POLICY_STATUS_H

#include "manager/https/policy/failures.h"
#include "manager/https/policy/outcomes.h"
#include "manager/https/policy/table.h"
#include "manager/view/txn.h"

struct route_status_input { /* all borrowed */
    const struct view *view;
    const struct route_table *table; /* without pending work */
    const struct backend_failures *failures;
    const struct route_outcomes *outcomes;
    bool awaits_reports; /* the leader is new, so stored failures of ports are kept */
    int64_t now_ms;      /* wall clock */
    int64_t *due_ms;     /* lowered to the time at which a status changes by itself */
};

/** route_status_update() - add an edit of @s to @x if its stored status is out of date. */
void route_status_update(const struct route_status_input *in, const struct view_service *s,
                         struct txn *x);

#endif
