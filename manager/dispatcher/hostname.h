/* SPDX-License-Identifier: Apache-2.0
 * hostname.h - the hostname of a task's container, for the tables of its networks. Pure. */
#ifndef SWARM_MANAGER_DISPATCHER_HOSTNAME_H
#define SWARM_MANAGER_DISPATCHER_HOSTNAME_H

#include "manager/view/view.h"

/**
 * hostname_of_task() - the hostname from the specification, with templates expanded as on the node
 * @out: returned, release with sw_free(); NULL if the specification sets no hostname
 *
 * Return: 0; -ENOMEM; SW_E_INVALID if a template cannot be expanded, in which case the node rejects
 * the task.
 */
[[nodiscard]] int hostname_of_task(const struct view_task *t, char **out, struct sw_err *err);

#endif
