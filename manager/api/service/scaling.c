/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/service/scaling.h"

#include "manager/api/control/host_ip.h"
#include "manager/view/spec_compare.h"
#include "proto/pb.h"

/* Removes from @spec what may differ, and gives its ports the addresses that they inherit from @was.
 * Return: false if @spec is invalid as an update of @was. */
static bool reduce(Swarm__V1__ServiceSpec *spec, const Swarm__V1__ServiceSpec *was)
{
    struct sw_err ignored;

    if (spec->task == NULL || spec->task->container == NULL ||
        (spec->mode_case != SWARM__V1__SERVICE_SPEC__MODE__NOT_SET &&
         spec->mode_case != was->mode_case))
        return false;
    pb_free(sw_steal(spec->replicated)); /* all members of the union are message pointers */
    spec->mode_case = SWARM__V1__SERVICE_SPEC__MODE__NOT_SET;
    spec->task->force_update = 0;
    pb_set_string(&spec->task->runtime, "");
    pb_set_string(&spec->task->container->image_digest, "");
    return host_ip_resolve(spec, was, &ignored) == 0;
}

bool scaling_is_only_change(const struct api *a, const struct view_service *s,
                            const Swarm__V1__ServiceSpec *requested)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *next = pb_clone(requested);
    const Swarm__V1__ServiceSpec *was = s->s->spec;

    if (!reduce(next, was))
        return false;
    /* docker-py reads the service with insertDefaults. */
    for (int defaults = 0; defaults < 2; defaults++) {
        SW_CLEANUP(pb_free_ptr)
        Swarm__V1__ServiceSpec *shown = pb_new(&swarm__v1__service_spec__descriptor);
        SW_CLEANUP(sw_strs_fini) struct sw_strs warnings = { 0 };
        json_auto_t *service = api_service_json(a, s, defaults);
        struct sw_err ignored;

        if (codec_read_request(&codec_service_spec, shown, json_object_get(service, "Spec"), was,
                               &warnings, &ignored) == 0 &&
            reduce(shown, was) && spec_same_but_replicas(shown, next))
            return true;
    }
    return false;
}
