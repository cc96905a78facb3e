/* SPDX-License-Identifier: Apache-2.0
 * quorum.h - the input and the state for announcing lost quorum. Pure.
 *
 * Without quorum the store cannot be written. Each manager therefore has a second state of its own,
 * with at most one problem, and runs a notifier of its own on it. */
#ifndef SWARM_MANAGER_ALERTS_POLICY_QUORUM_H
#define SWARM_MANAGER_ALERTS_POLICY_QUORUM_H

#include "manager/view/view.h"

#define ALERT_QUORUM_KIND "cut"

/** alert_quorum_problem() - the problem of the manager @self, which has had no leader since
 * @since_ms. Return: release with pb_free(). */
Swarm__V1__AlertProblem *alert_quorum_problem(const struct view_node *self, int64_t since_ms);

/** alert_quorum_state() - a copy of this manager's state @own (NULL if it has none) that has the
 * webhooks of @cluster, but not their addresses and tokens.
 * Return: release with pb_free(). */
Swarm__V1__Alerts *alert_quorum_state(const Swarm__V1__Alerts *own,
                                      const Swarm__V1__Alerts *cluster);

#endif
