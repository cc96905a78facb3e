/* SPDX-License-Identifier: Apache-2.0
 * monitor.h - a manager's current list of problems, which the API, the metrics and the alerts share. Pure.
 *
 * It observes the view all the time, so that it counts every failure, but searches only when a
 * reader asks. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_MONITOR_H
#define SWARM_MANAGER_STATUS_PROBLEMS_MONITOR_H

#include "manager/status/problems/problems.h"
#include "manager/status/problems/verdict/unconfirmed.h"

struct problem_monitor; /* opaque */

/** problem_monitor_new() - start to observe @v, which is borrowed. Not from an observer of @v.
 * Return: release with problem_monitor_free(), before the view. */
struct problem_monitor *problem_monitor_new(struct view *v);
void problem_monitor_free(struct problem_monitor *m); /* NULL is legal */

/** problem_monitor_set_leader() - whether this manager knows of a leader at @now_ms. Until the first
 * call it is assumed to. */
void problem_monitor_set_leader(struct problem_monitor *m, bool has_leader, int64_t now_ms);
/** problem_monitor_set_unwritable() - problems_set_unwritable(). */
void problem_monitor_set_unwritable(struct problem_monitor *m, int64_t since_ms, const char *error);

/** problem_monitor_recount() - do one slice of counting the stored failures, for a reader that needs
 * no list. Return: true if more remain. */
bool problem_monitor_recount(struct problem_monitor *m);
/** problem_monitor_update() - do one slice of bringing the list up to date. Several readers may take
 * turns. Return: 0 if it is up to date; PROBLEMS_MORE if another slice is needed. */
[[nodiscard]] int problem_monitor_update(struct problem_monitor *m, int64_t now_ms);
/** problem_monitor_list() - the array that problems.h describes, borrowed until the next update. A new
 * result is a new array, so a reader that holds a reference can compare the pointers. */
json_t *problem_monitor_list(const struct problem_monitor *m);

/** problem_monitor_search(), problem_monitor_failures() - its parts, borrowed. */
const struct problems *problem_monitor_search(const struct problem_monitor *m);
const struct failures *problem_monitor_failures(const struct problem_monitor *m);
/** problem_monitor_unconfirmed() - the nodes that the readers show as unknown, borrowed. There are none until the owner of
 * @m calls unconfirmed_begin(). They are no problem. */
struct unconfirmed *problem_monitor_unconfirmed(struct problem_monitor *m);

#endif
