/* SPDX-License-Identifier: Apache-2.0
 * translate.h - turns an assigned task into a self-contained container configuration. Pure. */
#ifndef SWARM_AGENT_CLUSTER_WORKER_TRANSLATE_H
#define SWARM_AGENT_CLUSTER_WORKER_TRANSLATE_H

#include "agent/cluster/worker/template.h"
#include "common/rules/settings/settings.h"
#include "swarm/v1/container.pb-c.h"

#define TRANSLATE_OWNER "task" /* ContainerConfig.owner; ContainerConfig.key is the task's key */

/**
 * translate_task() - expand the templates and add the com.docker.swarm.* labels
 * @out:  returned, release with pb_free(); its member container is never NULL
 * @node: NULL leaves the templates unexpanded
 *
 * Return: 0; SW_E_INVALID if a template has no value; -ENOMEM.
 */
[[nodiscard]] int translate_task(Swarm__V1__ContainerConfig **out, const Swarm__V1__AssignedTask *t,
                                 const struct template_node *node, struct sw_err *err);

/** translate_setting() - sw_setting_value() of the label @key of the task's service. */
int64_t translate_setting(const Swarm__V1__AssignedTask *t, const char *key);
/** translate_label() - the value of a label of the task's service. Borrowed; NULL if it has none. */
const char *translate_label(const Swarm__V1__AssignedTask *t, const char *key);
/** translate_labels() - all of them. They are borrowed from @t. */
struct sw_labels translate_labels(const Swarm__V1__AssignedTask *t);

#endif
