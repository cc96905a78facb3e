/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/worker/template.h"

#include <stdio.h>

void template_values(struct sw_template *out, char slot[TEMPLATE_SLOT],
                     const Swarm__V1__AssignedTask *t, const struct template_node *node)
{
    *out = (struct sw_template){
        .service_id = t->service_id,
        .service_name = t->service_name,
        .node_id = t->node_id,
        .node_hostname = node->hostname,
        .node_os = node->os,
        .node_arch = node->arch,
        .task_id = t->id,
        .task_name = t->name,
        .task_slot = t->slot != 0 ? slot : t->node_id, /* of a global service: the node */
        .labels = t->service_labels,
        .n_labels = t->n_service_labels,
    };

    (void)snprintf(slot, TEMPLATE_SLOT, "%llu", (unsigned long long)t->slot);
}

int template_expand(const char *text, const Swarm__V1__AssignedTask *t,
                    const struct template_node *node, char **out, struct sw_err *err)
{
    struct sw_template values;
    char slot[TEMPLATE_SLOT];

    template_values(&values, slot, t, node);
    return sw_template_expand(text, &values, out, err);
}
