/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/service_labels.h"

static struct sw_label label_at(const void *source, size_t i)
{
    const Swarm__V1__Annotations *a = source;

    return (struct sw_label){ a->labels[i]->key, a->labels[i]->value };
}

static enum sw_service_mode mode_of(const Swarm__V1__ServiceSpec *spec)
{
    if (spec->mode_case == SWARM__V1__SERVICE_SPEC__MODE_GLOBAL)
        return SW_SERVICE_GLOBAL;
    if (spec->mode_case == SWARM__V1__SERVICE_SPEC__MODE_REPLICATED_JOB)
        return SW_SERVICE_REPLICATED_JOB;
    if (spec->mode_case == SWARM__V1__SERVICE_SPEC__MODE_GLOBAL_JOB)
        return SW_SERVICE_GLOBAL_JOB;
    return SW_SERVICE_REPLICATED;
}

static struct sw_task_resources resources_of(const Swarm__V1__Resources *r)
{
    return (struct sw_task_resources){ r != NULL ? r->nano_cpus : 0,
                                       r != NULL ? r->memory_bytes : 0 };
}

struct sw_labels service_labels_only(const Swarm__V1__Annotations *a)
{
    return (struct sw_labels){ .n = a != NULL ? a->n_labels : 0, .at = label_at, .source = a };
}

struct sw_labels service_labels(const Swarm__V1__ServiceSpec *spec)
{
    const Swarm__V1__Annotations *a = spec != NULL ? spec->annotations : NULL;
    const Swarm__V1__ResourceRequirements *r;

    if (a == NULL)
        return (struct sw_labels){ .service = "", .at = label_at };
    r = spec->task != NULL ? spec->task->resources : NULL;
    return (struct sw_labels){ .service = a->name,
                               .mode = mode_of(spec),
                               .n = a->n_labels,
                               .at = label_at,
                               .source = a,
                               .reservation = resources_of(r != NULL ? r->reservations : NULL),
                               .limit = resources_of(r != NULL ? r->limits : NULL) };
}
