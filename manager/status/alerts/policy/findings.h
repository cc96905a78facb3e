/* SPDX-License-Identifier: Apache-2.0
 * findings.h - the cluster's problems (manager/status/problems) as the input of alert_announce(). Pure.
 *
 * Those that are pending, or that a manager knows only of itself, are left out.
 *
 * A problem can be missing from the search's result although it has not ended: the result is full, a
 * worse problem of the node replaces it, or this leader has not yet counted enough failures to
 * recognize a crash loop, or does not know its kind. Such a problem is held open, like one that has
 * become pending again. So is a problem of a service that has
 * another one, or whose tasks have not yet run for long enough to show that they work. */
#ifndef SWARM_MANAGER_STATUS_ALERTS_POLICY_FINDINGS_H
#define SWARM_MANAGER_STATUS_ALERTS_POLICY_FINDINGS_H

#include "manager/status/alerts/policy/announce.h"
#include "manager/status/problems/monitor.h"

#define ALERT_FINDINGS_MORE 1

struct alert_findings; /* opaque */

/**
 * alert_findings_new() - start to observe @v, which is borrowed. Not from an observer of @v.
 * @monitor: of the same view; borrowed
 * @changed: called from the view's observer when a change may affect the problems
 *
 * Return: release with alert_findings_free().
 */
struct alert_findings *alert_findings_new(struct view *v, struct problem_monitor *monitor,
                                          void (*changed)(void *arg), void *arg);
void alert_findings_free(struct alert_findings *f); /* NULL is legal */

/**
 * alert_findings_update() - do one slice of bringing the problems up to date
 * @out:    set if 0 is returned; borrows from @f until the next call
 * @due_ms: lowered to the time at which the problems change by themselves
 *
 * Return: 0; ALERT_FINDINGS_MORE if another slice is needed.
 */
[[nodiscard]] int alert_findings_update(struct alert_findings *f, int64_t now_ms,
                                        struct alert_input *out, int64_t *due_ms);

#endif
