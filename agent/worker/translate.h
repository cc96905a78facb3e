/* SPDX-License-Identifier: Apache-2.0
 * translate.h - a task as an order for a container, to be read without a manager. Pure. */
#ifndef SWARM_AGENT_WORKER_TRANSLATE_H
#define SWARM_AGENT_WORKER_TRANSLATE_H

#include "agent/worker/template.h"
#include "swarm/v1/container.pb-c.h"

#define TRANSLATE_OWNER "task" /* ContainerConfig.owner; its key is the task's */

/**
 * translate_task() - placeholders are filled in, what says whose it is is among the labels
 * @out:  returned, release with pb_free(); always with a container
 * @node: NULL: placeholders stay as they are
 *
 * Return: 0; SW_E_INVALID: a placeholder without value; -ENOMEM.
 */
int translate_task(Swarm__V1__ContainerConfig **out, const Swarm__V1__AssignedTask *t,
                   const struct template_node *node, struct sw_err *err);

#endif
