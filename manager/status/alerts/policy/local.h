/* SPDX-License-Identifier: Apache-2.0
 * local.h - the input and the state for the problems that a manager announces by itself. Pure.
 *
 * Without quorum or without a writable disk, nothing can be committed. Each manager therefore has a
 * second state of its own, and runs a notifier of its own on it. It also keeps a copy of the webhooks,
 * because it may be unable to open its log. */
#ifndef SWARM_MANAGER_STATUS_ALERTS_POLICY_LOCAL_H
#define SWARM_MANAGER_STATUS_ALERTS_POLICY_LOCAL_H

#include "manager/view/view.h"

#define ALERT_QUORUM_KIND     "cut"
#define ALERT_UNWRITABLE_KIND "manager-unwritable"

/** alert_local_webhooks() - the copy for the manager @self: the webhooks of @cluster (may be NULL) that
 * get messages, without their progress. Its only problem has no kind, and identifies @self.
 * Return: release with pb_free(); NULL if there is no such webhook. */
Swarm__V1__Alerts *alert_local_webhooks(const Swarm__V1__Alerts *cluster,
                                        const struct view_node *self);

/** alert_local_problem() - a problem of the manager that has the copy @webhooks. @error is copied.
 * Return: release with pb_free(). */
Swarm__V1__AlertProblem *alert_local_problem(const Swarm__V1__Alerts *webhooks, const char *kind,
                                             int64_t since_ms, const char *error);

/** alert_local_state() - a copy of this manager's state @own (NULL if it has none) that has the
 * webhooks of the copy @webhooks, but not their addresses and tokens.
 * Return: release with pb_free(). */
Swarm__V1__Alerts *alert_local_state(const Swarm__V1__Alerts *own,
                                     const Swarm__V1__Alerts *webhooks);

#endif
