/* SPDX-License-Identifier: Apache-2.0
 * template.h - a task's values for the templates of common/template/service.h. Pure. */
#ifndef SWARM_AGENT_CLUSTER_WORKER_TEMPLATE_H
#define SWARM_AGENT_CLUSTER_WORKER_TEMPLATE_H

#include "common/base/err.h"
#include "common/template/service.h"
#include "swarm/v1/dispatcher.pb-c.h"

struct template_node {
    const char *hostname, *os, *arch;
};

#define TEMPLATE_SLOT 24 /* bytes */
/** template_values() - fill @out with strings borrowed from the arguments. @slot: buffer for the
 * slot number, which @out refers to. */
void template_values(struct sw_template *out, char slot[TEMPLATE_SLOT],
                     const Swarm__V1__AssignedTask *t, const struct template_node *node);
/** template_expand() - @out: sw_free(). Return: 0; SW_E_INVALID; -ENOMEM. */
[[nodiscard]] int template_expand(const char *text, const Swarm__V1__AssignedTask *t,
                                  const struct template_node *node, char **out, struct sw_err *err);

#endif
