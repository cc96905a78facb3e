/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/service/volume_names.h"

#include "common/base/alloc.h"
#include "common/rules/limit.h"
#include "common/rules/name.h"
#include "common/rules/plugin_name.h"
#include "common/template/service.h"
#include "manager/view/predicates.h"

void volume_names_warn(const Swarm__V1__ServiceSpec *spec, struct sw_strs *out)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;
    const Swarm__V1__Annotations *a = spec->annotations;
    const bool global = mode_is_global(spec);
    const struct sw_template values = { .service_name = a != NULL ? a->name : NULL,
                                        .task_slot = global ? NULL : "1",
                                        .labels = a != NULL ? a->labels : NULL,
                                        .n_labels = a != NULL ? a->n_labels : 0 };

    for (size_t i = 0; i < c->n_mounts && i < SW_MOUNTS_MAX; i++) {
        const Swarm__V1__Mount *m = c->mounts[i];
        SW_CLEANUP(sw_free_ptr) char *name = NULL;
        struct sw_err why;

        if (m->type != SWARM__V1__MOUNT__TYPE__VOLUME || m->source[0] == '\0' || m->replicated ||
            sw_driver_is_plugin(m->volume_driver) ||
            sw_template_expand(m->source, &values, &name, &why) != 0 ||
            sw_name_volume(name, &why) == 0)
            continue;
        sw_strs_take(out, sw_asprintf("tasks will be rejected because of the volume at %.200s: %s",
                                      m->target, why.msg));
        return;
    }
}
