/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/hostname.h"

#include <stdio.h>

#include "common/template/service.h"
#include "manager/view/names.h"

int hostname_of_task(const struct view_task *t, char **out, struct sw_err *err)
{
    const Swarm__V1__TaskSpec *spec = view_task_spec(t, NULL);
    const Swarm__V1__Annotations *service = view_task_service(t);
    const Swarm__V1__NodeDescription *node = t->node != NULL ? t->node->n->description : NULL;
    char service_id[SW_ID_CHARS + 1];
    char name[256];
    char slot[24];
    struct sw_template values = {
        .service_name = service != NULL ? service->name : "",
        .node_id = t->node != NULL ? t->node->o->id : "",
        .node_hostname = node != NULL ? node->hostname : "",
        .node_os = "linux",
        .node_arch = node != NULL ? node->arch : "",
        .task_id = t->o->id,
        .task_name = name,
        .labels = service != NULL ? service->labels : NULL,
        .n_labels = service != NULL ? service->n_labels : 0,
    };

    *out = NULL;
    if (spec == NULL || spec->container == NULL || spec->container->hostname[0] == '\0')
        return 0;
    task_name(t, name, sizeof(name));
    (void)snprintf(slot, sizeof(slot), "%llu", (unsigned long long)t->t->slot);
    values.task_slot = t->t->slot != 0 ? slot : values.node_id;
    values.service_id = view_task_service_id(t, service_id);
    return sw_template_expand(spec->container->hostname, &values, out, err);
}
