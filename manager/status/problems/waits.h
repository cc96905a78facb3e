/* SPDX-License-Identifier: Apache-2.0
 * waits.h - decide when a task that has not started becomes a problem. Pure. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_WAITS_H
#define SWARM_MANAGER_STATUS_PROBLEMS_WAITS_H

#include "common/base/buf.h"
#include "manager/view/view.h"

#define WAITS_DEFAULT_MS 3000
#define WAITS_MISSING_MS 60000  /* for a dependency that does not exist or is stopped */
#define WAITS_PLANNED_MS 600000 /* for a wait that normally ends by itself */

/** waits_has_reason() - true if @t should run but does not, and its error says why. @t may be NULL. */
bool waits_has_reason(const Swarm__V1__Task *t);
/** waits_since_ms() - when the wait of such a task began, in ms since 1970. */
int64_t waits_since_ms(const Swarm__V1__Task *t);
/** waits_due_ms() - when such a task becomes a problem. Both times are in ms since 1970. */
int64_t waits_due_ms(const struct view *v, const Swarm__V1__Task *t, int64_t now_ms);

/** waits_has_no_reason() - true if @t, a task of a service, should run but does not, and has no error: its
 * image is being pulled, for example. Tasks of nodes that are down do not count. */
bool waits_has_no_reason(const struct view *v, const Swarm__V1__Task *t);
/** waits_start_ms() - since when such a task should have run, in ms since 1970. */
int64_t waits_start_ms(const Swarm__V1__Task *t);
/** waits_start_period_ms() - of the health check in the specification of @t; 0 if there is none. */
int64_t waits_start_period_ms(const struct view *v, const Swarm__V1__Task *t);
/** waits_stalled_ms() - when it becomes a problem: WAITS_PLANNED_MS after that and the start period of its
 * health check, rounded up to a whole minute so that many tasks cause few searches. */
int64_t waits_stalled_ms(const struct view *v, const Swarm__V1__Task *t);
/** waits_describe_stalled() - append how far it has come. */
void waits_describe_stalled(const Swarm__V1__Task *t, struct sw_buf *out);

#endif
