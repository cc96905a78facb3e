/* SPDX-License-Identifier: Apache-2.0
 * names.h - Docker's names for states, modes and tasks, as the API, the metrics and the visualizer
 * show them. Returned strings are static. Pure. */
#ifndef SWARM_MANAGER_VIEW_NAMES_H
#define SWARM_MANAGER_VIEW_NAMES_H

#include "manager/view/view.h"

/* These return "unknown" for a value that this release does not know. */
const char *task_state_name(Swarm__V1__TaskState state);
const char *node_state_name(Swarm__V1__NodeState state);
const char *node_availability_name(const Swarm__V1__Node *n);

const char *node_role_name(const Swarm__V1__Node *n);
const char *mode_name(const Swarm__V1__ServiceSpec *spec);
/** update_state_name() - "" if @u is NULL or has no known state. */
const char *update_state_name(const Swarm__V1__UpdateStatus *u);

/** task_name() - write "SERVICE.SLOT.ID" to @out, or "SERVICE.NODE.ID" if the task has no slot. */
void task_name(const struct view_task *t, char *out, size_t cap);

#endif
