/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/local_volume.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/settings/settings.h"
#include "common/template/service.h"
#include "proto/pb.h"

struct local_volume_policy local_volume_policy(const Swarm__V1__Annotations *service)
{
    return (struct local_volume_policy){
        .follow = sw_setting_value(LOCAL_VOLUME_FOLLOW, view_label(service, LOCAL_VOLUME_FOLLOW)),
        .wait = sw_setting_value(LOCAL_VOLUME_LOST, view_label(service, LOCAL_VOLUME_LOST)),
    };
}

static bool is_local(const Swarm__V1__Mount *m)
{
    return m->type == SWARM__V1__MOUNT__TYPE__VOLUME && m->source[0] != '\0' &&
           m->n_volume_driver_opts == 0 &&
           (m->volume_driver[0] == '\0' || strcmp(m->volume_driver, "local") == 0);
}

bool local_volume_any(const Swarm__V1__TaskSpec *spec)
{
    const Swarm__V1__ContainerSpec *c = spec != NULL ? spec->container : NULL;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        if (is_local(c->mounts[i]))
            return true;
    }
    return false;
}

/* Return: false if the name depends on an unknown value, or is invalid, which the node will report. */
static bool expand(const char *source, const struct sw_template *values, char **out)
{
    struct sw_err err;
    int r = sw_template_expand(source, values, out, &err);

    if (r == -ENOMEM)
        sw_out_of_memory();
    return r == 0;
}

/* A name that depends on the task or its node is left out. */
static void add(struct local_volumes *l, const char *source, const struct sw_template *values)
{
    SW_CLEANUP(sw_free_ptr) char *name = NULL;
    struct sw_template any_slot = *values;

    if (!expand(source, values, &name))
        return;
    pb_add(&l->n, &l->names, sw_steal(name));
    any_slot.task_slot = NULL;
    l->of_slot |= strstr(source, "{{") != NULL && !expand(source, &any_slot, &name);
}

void local_volumes_of(const struct view_task *t, struct local_volumes *out)
{
    const Swarm__V1__TaskSpec *spec = view_task_spec(t, NULL);
    const Swarm__V1__Annotations *service = view_task_service(t);
    char id[SW_ID_CHARS + 1];
    char slot[24];
    const struct sw_template values = {
        .service_id = view_task_service_id(t, id),
        .service_name = service != NULL ? service->name : NULL,
        .task_slot = slot,
        .labels = service != NULL ? service->labels : NULL,
        .n_labels = service != NULL ? service->n_labels : 0,
    };

    *out = (struct local_volumes){ 0 };
    if (!local_volume_any(spec))
        return;
    (void)snprintf(slot, sizeof(slot), "%llu", (unsigned long long)t->t->slot);
    for (size_t i = 0; i < spec->container->n_mounts; i++) {
        if (is_local(spec->container->mounts[i]))
            add(out, spec->container->mounts[i]->source, &values);
    }
}

void local_volumes_fini(struct local_volumes *l)
{
    for (size_t i = 0; i < l->n; i++)
        sw_free(l->names[i]);
    sw_free(l->names);
    *l = (struct local_volumes){ 0 };
}

const Swarm__V1__NodeVolume *local_volume_on(const struct view_node *node, const char *name)
{
    const Swarm__V1__NodeDescription *d = node != NULL ? node->n->description : NULL;

    for (size_t i = 0; d != NULL && i < d->n_volumes; i++) {
        if (strcmp(d->volumes[i]->name, name) == 0)
            return d->volumes[i];
    }
    return NULL;
}
