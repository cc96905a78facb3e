/* SPDX-License-Identifier: Apache-2.0
 * rotate.h - new content for a secret or config, and which content a service gets. Private to the
 * folder; manager/view/revision.h says how it is kept. Pure. */
#ifndef SWARM_MANAGER_CONTROL_ROTATE_H
#define SWARM_MANAGER_CONTROL_ROTATE_H

#include "manager/control/control.h"

/**
 * rotate_content() - give @o the content of @u unless it has that, and take its users along
 *
 * Adds to @x without a mark: all of it happens, or nothing.
 * Return: 0; SW_E_PRECONDITION: a manager or node is too old for it; -ENOMEM.
 */
int rotate_content(const struct view *v, const struct view_object *o,
                   const struct control_data_update *u, struct txn *x, struct sw_err *err);

/**
 * rotate_settle() - fill in the revisions of a specification that a user posted
 * @was:  the service that it is for; NULL: a new one
 * @next: its references have their keys
 *
 * Return: 0 or -ENOMEM.
 */
int rotate_settle(const struct view *v, const Swarm__V1__Service *was, Swarm__V1__TaskSpec *next,
                  struct sw_err *err);

#endif
