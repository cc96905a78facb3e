/* SPDX-License-Identifier: Apache-2.0
 * rotate.h - rotate the content of a secret or config, and choose the revision that a service uses.
 * Pure; private to this folder. manager/view/revision.h describes how revisions are stored. */
#ifndef SWARM_MANAGER_API_CONTROL_ROTATE_H
#define SWARM_MANAGER_API_CONTROL_ROTATE_H

#include "manager/api/control/control.h"

/**
 * rotate_content() - set the content of @o to that of @u, if it differs, and update the services
 * that use it
 *
 * The changes are added to @x without txn_mark(), so they are applied atomically.
 *
 * Return: 0; SW_E_INVALID; SW_E_PRECONDITION for a signal if a service has the content in a variable.
 */
[[nodiscard]] int rotate_content(const struct view *v, const struct view_object *o,
                                 const struct control_data_update *u, struct txn *x,
                                 struct sw_err *err);

/**
 * rotate_settle() - fill in the revisions in a specification that a user has submitted
 * @was:  the service being updated, or NULL for a new one
 * @next: its secret and config references must already be resolved to keys
 */
void rotate_settle(const struct view *v, const Swarm__V1__Service *was, Swarm__V1__TaskSpec *next);
/** rotate_to_newest() - likewise, but give @next the newest content of each. Where the task @was, which may be
 * NULL, has that content under an earlier number, the number stays, so that the task is not replaced. */
void rotate_to_newest(const struct view *v, const Swarm__V1__TaskSpec *was,
                      Swarm__V1__TaskSpec *next);

#endif
